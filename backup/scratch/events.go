package scratch

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"regexp"
	"slices"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// eventStatement is CREATE EVENT or ALTER EVENT in a binary log. The replication thread would give each
// such event the status SLAVESIDE_DISABLED, so a session executes the statement.
type eventStatement struct {
	offset        int64
	format, query []byte          // events of the binary log; the query is not compressed
	variables     map[byte][]byte // the status variables of the query, by their code
}

// eventPattern finds these statements, also in the versioned comments of a dump. It also matches some
// other definitions, which a session executes just as well.
var eventPattern = regexp.MustCompile(`(?is)\b(CREATE|ALTER|DEFINER\b.*?)(\s|/\*M?!\d*|\*/|/\*.*?\*/|(--|#)[^\n]*\n)+EVENT\b`)

// parseEventStatement returns nil if query is nil or another statement. format is the format description
// event of the query, and offset that of its transaction.
func parseEventStatement(format, query []byte, offset int64) (*eventStatement, error) {
	const databaseSizeField, variablesSizeField, variablesField = headerSize + 8, headerSize + 11, headerSize + 13
	if len(query) < variablesField { // the replication thread reports damaged events
		return nil, nil
	}
	checksumSize := 0
	if format[len(format)-crc32.Size-1] != 0 { // the algorithm
		checksumSize = crc32.Size
	}
	variablesEnd := variablesField + int(binary.LittleEndian.Uint16(query[variablesSizeField:]))
	textStart, textEnd := variablesEnd+int(query[databaseSizeField])+1, len(query)-checksumSize
	if textStart >= textEnd {
		return nil, nil
	}
	text := query[textStart:textEnd]
	if query[typeField] == compressedQueryEvent { // which BINLOG does not accept
		var err error
		if text, err = uncompress(text); err != nil {
			return nil, fmt.Errorf("the statement at byte %d is damaged: %w", offset, err)
		}
		query = slices.Concat(query[:textStart], text)
		query[typeField] = queryEvent
		binary.LittleEndian.PutUint32(query[sizeField:], uint32(len(query)+checksumSize))
		if checksumSize > 0 {
			query = binary.LittleEndian.AppendUint32(query, crc32.ChecksumIEEE(query))
		}
	}
	if !eventPattern.Match(text) {
		return nil, nil
	}
	return &eventStatement{offset: offset, format: format, query: query, variables: parseVariables(query[variablesField:variablesEnd])}, nil
}

// uncompress returns the text of a compressed query. The first byte tells how many bytes its size has.
func uncompress(data []byte) ([]byte, error) {
	text, err := zlib.NewReader(bytes.NewReader(data[min(1+int(data[0]&7), len(data)):]))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(text)
}

// The codes of some status variables.
const charsetsCode, timeZoneCode, catalogCode, invokerCode, collationsCode = 4, 5, 6, 11, 131

// parseVariables returns the status variables of a query event, up to the first unknown one. Each is a code,
// and a value whose size depends on the code. The invoker is returned as user@host.
func parseVariables(data []byte) map[byte][]byte {
	variables := map[byte][]byte{}
	fixedSizes := map[byte]int{0: 4, 1: 8, 3: 4, charsetsCode: 6, 7: 2, 8: 2, 9: 8, 10: 4, 128: 3, 129: 8}
	for len(data) > 1 {
		code, value := data[0], data[1:]
		size, count := fixedSizes[code], int(value[0])
		switch {
		case code == timeZoneCode, code == catalogCode:
			size = 1 + count
		case code == collationsCode:
			size = 1 + 4*count
		case code == invokerCode && len(value) > 1+count:
			size = 2 + count + int(value[1+count])
		}
		if size == 0 || size > len(value) {
			break
		}
		if variables[code], data = value[:size], value[size:]; code == invokerCode {
			variables[code] = fmt.Appendf(nil, "%s@%s", value[1:1+count], value[2+count:size])
		}
	}
	return variables
}

// applyEventStatement executes a statement with the time and the settings that it had.
func (p player) applyEventStatement(ctx context.Context, e *eventStatement) error {
	binlog := func(event []byte) string { return "BINLOG '" + base64.StdEncoding.EncodeToString(event) + "'" }
	// The server records its ID with an event. Of the settings of a query, BINLOG ignores the character sets.
	settings := []string{fmt.Sprintf("SET GLOBAL server_id = %d", binary.LittleEndian.Uint32(e.query[serverField:])), binlog(e.format)}
	if ids := e.variables[charsetsCode]; ids != nil { // of collations, which character_set_client does not always accept
		settings = append(settings, fmt.Sprintf("SET collation_connection = %d", binary.LittleEndian.Uint16(ids)),
			fmt.Sprintf("SET character_set_client = @@character_set_connection, collation_connection = %d", binary.LittleEndian.Uint16(ids[2:])))
	}
	if err := p.session.Exec(ctx, settings...); err != nil {
		return err
	}
	refusal := p.session.Exec(ctx, binlog(e.query))
	if err := p.session.Exec(ctx, mariadb.SessionSetup, "SET SESSION timestamp = DEFAULT"); err != nil {
		return err
	}
	if refusal != nil {
		return p.explain(refusal, e.offset)
	}
	// ALTER EVENT makes the user of the session the definer, and ours does not last.
	invoker := cmp.Or(string(e.variables[invokerCode]), "root@localhost")
	return p.session.Exec(ctx, "UPDATE mysql.event SET definer = "+sqltext.QuoteText(invoker)+", created = created, modified = modified WHERE definer = '"+loginUser+"@localhost'")
}
