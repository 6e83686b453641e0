package session

import (
	"encoding/binary"
	"errors"
	"hash/maphash"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/statement"
	"holdfast/proxy/wire"
)

// flushSize is how much of a result is collected before the client gets it.
const flushSize = 32 << 10

var (
	errClientGone = errors.New("the client has closed its connection")
	errDiffers    = errors.New("the answer differs")

	seed = maphash.MakeSeed() //nolint:gochecknoglobals // digests are comparable only with one seed
)

// answer is the server's answer to a command, without the rows.
type answer struct {
	wire.OK                // the last packet, which the client gets only when the command is concluded
	err     *mysql.MyError // in place of OK
	isEnded bool           // the answer has neither, and is complete
	earlier []wire.Change  // of the results before the last one
	results int            // before the last one
	rows    int
	tail    *wire.OK // the result of a comment after the semicolon
	digest  uint64   // of all that a client can act on
}

// output passes an answer to the client. If the command runs again, it skips the chunks that the client has, and
// proves that they are the same.
type output struct {
	client       *wire.Conn // nil in a replay
	capabilities uint32
	hash         maphash.Hash
	chunks       int  // each part of a large one counts
	isInRow      bool // the last part is not the end of its packet

	sentChunks   int
	sentDigest   uint64
	sentSequence byte
	isSentInRow  bool
}

// begin prepares for the answer to a new command.
func (o *output) begin() {
	o.sentChunks, o.sentSequence, o.isSentInRow = 0, o.client.Sequence, false
}

// rewind drops what the client has not received.
func (o *output) rewind() {
	o.hash.SetSeed(seed)
	o.chunks, o.isInRow = 0, false
	if o.client != nil {
		o.client.Discard()
		o.client.Sequence = o.sentSequence
	}
}

func (o *output) isLive() bool { return o.client != nil && o.chunks >= o.sentChunks }

func (o *output) add(chunk []byte) error { return o.addPart(wire.Whole(chunk)) }

func (o *output) addPart(p wire.Part) error {
	if o.isLive() {
		o.client.AddPart(p)
	}
	return o.count(p)
}

// addDefinition leaves the collation of a text column out of the digest. It is that of character_set_results, of which the
// server shows only the character set. It also leaves out whether the column has an index, since a migration adds those.
func (o *output) addDefinition(packet []byte) error {
	const fromEnd, flagsFromEnd, binaryCollation = 12, 5, 63
	const uniqueKey, multipleKey, partOfKey = 1 << 2, 1 << 3, 1 << 14
	const indexFlags = uniqueKey | multipleKey | partOfKey
	if o.isLive() {
		o.client.AddChunk(packet)
	}
	if at := len(packet) - fromEnd; at > 0 && packet[at] != binaryCollation {
		packet[at], packet[at+1] = 0, 0
	}
	if flags := packet[max(0, len(packet)-flagsFromEnd):]; len(flags) == flagsFromEnd {
		binary.LittleEndian.PutUint16(flags, binary.LittleEndian.Uint16(flags)&^indexFlags)
	}
	return o.count(wire.Whole(packet))
}

func (o *output) count(p wire.Part) error {
	o.hashNumbers(uint64(p.Size)) //nolint:gosec // not negative
	o.hash.Write(p.Bytes)
	o.isInRow = !p.EndsPacket()
	if o.chunks++; o.chunks == o.sentChunks && o.hash.Sum64() != o.sentDigest {
		return errDiffers
	}
	return nil
}

func (o *output) hashNumbers(numbers ...uint64) {
	var b [8]byte
	for _, n := range numbers {
		binary.LittleEndian.PutUint64(b[:], n)
		o.hash.Write(b[:])
	}
}

// addOK adds a packet that is no part of the digest, because its flags differ between nodes.
func (o *output) addOK(ok wire.OK, t tracking) {
	if o.isLive() {
		var buffer [64]byte
		ok.Changes = t.filter(ok.Changes)
		o.client.AddChunk(ok.Append(buffer[:0], o.capabilities))
	}
}

// addSeparator adds the EOF packet after definitions, if the client expects one. The proxy's connection has none.
func (o *output) addSeparator(status, warnings uint16) {
	if o.capabilities&mysql.CLIENT_DEPRECATE_EOF == 0 {
		o.addOK(wire.OK{Header: mysql.EOF_HEADER, Status: status, Warnings: warnings}, tracking{})
	}
}

func (o *output) flush() error {
	if !o.isLive() {
		return nil
	}
	o.sentChunks, o.sentDigest, o.sentSequence, o.isSentInRow = o.chunks, o.hash.Sum64(), o.client.Sequence, o.isInRow
	if o.client.Flush() != nil {
		return errClientGone
	}
	return nil
}

// reader reads one answer.
type reader struct {
	*Session
	request *request
	out     *output
	answer
}

// readAnswer passes all of an answer to out, except its last packet.
func (s *Session) readAnswer(r *request, out *output) (answer, error) {
	out.rewind()
	rd := reader{Session: s, request: r, out: out}
	err := rd.readResult()
	for err == nil && rd.err == nil && rd.Status&mysql.SERVER_MORE_RESULTS_EXISTS != 0 {
		if r.Has(statement.EndsWithComment) && r.Kind != statement.Once {
			err = rd.readTail()
			break
		}
		if r.wrapping != unwrapped { // the client would take the first result for committed
			return rd.answer, &endError{reason: notRepeatable, cause: errors.New("the server has found a second statement in the query")}
		}
		out.addOK(rd.OK, s.state.tracking)
		rd.earlier, rd.OK = append(rd.earlier, rd.Changes...), wire.OK{}
		if rd.results++; r.Kind != statement.Setting {
			r.Kind = statement.Once // whatever its text shows
			if err = out.flush(); err != nil {
				break
			}
		}
		err = rd.readResult()
	}
	if err == nil && rd.err == nil && out.chunks < out.sentChunks {
		err = errDiffers
	}
	if rd.err != nil {
		out.hash.WriteString(rd.err.Error())
	}
	out.hashNumbers(rd.Affected, rd.InsertID, uint64(rd.Warnings), uint64(rd.Status&sessionFlags))
	out.hash.Write(rd.Info)
	rd.digest = out.hash.Sum64()
	return rd.answer, err
}

func (rd *reader) next() ([]byte, error) {
	chunk, err := rd.server.ReadChunk(wire.MaxChunk)
	if err == nil && len(chunk) == 0 {
		return nil, wire.ErrMalformed
	}
	return chunk, err
}

// nextPart returns the next part of the rows. A packet that may end them, or have the OUT parameters of a procedure, comes whole.
func (rd *reader) nextPart(last wire.Part, isFirstRow bool) (wire.Part, error) {
	p, err := rd.server.ReadPart(last)
	switch {
	case err != nil || rd.out.isInRow || p.Size == wire.MaxChunk:
		return p, err
	case p.Size == 0:
		return p, wire.ErrMalformed
	case wire.IsError(p.Bytes), wire.IsEnd(p.Bytes), isFirstRow && rd.request.prepared != nil && rd.request.Kind == statement.Once:
		return rd.server.ReadRest(p)
	}
	return p, nil
}

// readTail reads the result of an empty statement. It stays behind that of the statement before it, which may not be committed yet.
func (rd *reader) readTail() error {
	packet, err := rd.next()
	if err != nil {
		return err
	}
	if wire.IsError(packet) {
		return wire.ParseError(packet)
	}
	if len(packet) == 0 || packet[0] != mysql.OK_HEADER {
		return wire.ErrMalformed
	}
	tail, err := rd.server.ParseOK(packet)
	if tail.Status&mysql.SERVER_MORE_RESULTS_EXISTS != 0 {
		return wire.ErrMalformed
	}
	rd.tail, rd.earlier = &tail, tail.Changes
	return err
}

// end records the last packet of a result.
func (rd *reader) end(packet []byte) (err error) {
	if wire.IsError(packet) {
		rd.err = wire.ParseError(packet)
		return nil
	}
	rd.OK, err = rd.server.ParseOK(packet)
	return err
}

func (rd *reader) readResult() error {
	if command := rd.request.command; command == mysql.COM_STMT_FETCH || command == mysql.COM_FIELD_LIST {
		return rd.readRows(false)
	}
	packet, err := rd.next()
	switch {
	case err != nil:
		return err
	case wire.IsError(packet):
		return rd.end(packet)
	case rd.request.command == mysql.COM_STMT_PREPARE:
		return rd.readPrepared(packet)
	case rd.request.command == mysql.COM_STATISTICS:
		rd.isEnded = true
		return rd.out.add(packet)
	case packet[0] == mysql.OK_HEADER || wire.IsEnd(packet):
		return rd.end(packet)
	case packet[0] == mysql.LocalInFile_HEADER:
		if err := rd.passFile(packet); err != nil {
			return err
		}
		return rd.readResult()
	}
	columns, err := wire.ParseColumnCount(packet)
	if err == nil {
		err = rd.out.add(packet)
	}
	if err == nil {
		err = rd.readDefinitions(columns)
	}
	if err != nil {
		return err
	}
	return rd.readRows(true)
}

func (rd *reader) readDefinitions(count int) error {
	for range count {
		packet, err := rd.next()
		if err != nil {
			return err
		}
		if wire.IsError(packet) {
			return wire.ParseError(packet)
		}
		if err := rd.out.addDefinition(packet); err != nil {
			return err
		}
	}
	return nil
}

func (rd *reader) readRows(needsSeparator bool) error {
	out := rd.out
	separatorEnd := 0 // in the pending bytes
	var part wire.Part
	for rows := 0; ; {
		var err error
		if part, err = rd.nextPart(part, rows == 0); err != nil {
			return err
		}
		isLast := !out.isInRow && part.EndsPacket() && (wire.IsError(part.Bytes) || wire.IsEnd(part.Bytes))
		if isLast {
			err = rd.end(part.Bytes)
		}
		// The definitions of a cursor end with one EOF packet.
		if needsSeparator && rd.Status&mysql.SERVER_STATUS_CURSOR_EXISTS == 0 && out.isLive() {
			out.addSeparator(rd.state.status, 0)
			separatorEnd = len(out.client.Pending())
		}
		if needsSeparator = false; isLast {
			// Clients find the OUT parameters of a procedure by the status of the separator.
			if flags := rd.Status & (mysql.SERVER_PS_OUT_PARAMS | mysql.SERVER_MORE_RESULTS_EXISTS); flags != 0 && separatorEnd > 0 && out.capabilities&mysql.CLIENT_DEPRECATE_EOF == 0 {
				binary.LittleEndian.PutUint16(out.client.Pending()[separatorEnd-2:], rd.state.status|flags)
			}
			return err
		}
		if !out.isInRow {
			rows, rd.rows = rows+1, rd.rows+1
		}
		if err := out.addPart(part); err != nil {
			return err
		}
		mayBeOut := rows == 1 && !out.isInRow
		endsSentRow := out.isSentInRow && !out.isInRow // a client within a row can get no error
		if out.isLive() && (endsSentRow || !mayBeOut && out.client.PendingSize() >= flushSize) {
			if err := out.flush(); err != nil {
				return err
			}
			separatorEnd = 0
		}
	}
}

// passFile passes the request of LOAD DATA LOCAL to the client, and its file to the server.
func (rd *reader) passFile(request []byte) error {
	if rd.request.Kind = statement.Once; !rd.out.isLive() {
		return wire.ErrMalformed
	}
	if err := errors.Join(rd.out.add(request), rd.out.flush()); err != nil {
		return err
	}
	for last := (wire.Part{}); ; {
		part, err := rd.client.ReadPart(last)
		if err != nil {
			return errClientGone
		}
		rd.out.sentSequence = rd.client.Sequence
		rd.server.AddPart(part)
		if err := rd.server.Flush(); err != nil || part.Size == 0 && last.EndsPacket() {
			return err
		}
		last = part
	}
}
