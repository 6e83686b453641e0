package journal

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"strconv"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"

	"holdfast/crmbridge/incident"
	"holdfast/internal/base/atomicfile"
)

// Head identifies the newest entry of a chain.
type Head struct {
	Chain    string `json:"chain"`
	Sequence uint64 `json:"sequence"`
	Hash     string `json:"hash"`
}

// Writer writes events and records to the journal. Only one goroutine may use it.
//
// If the state file cannot be replaced, for example because the disk is full, the entries are still
// sent. An entry that cannot be sent is lost, and Verify reports it as missing. Both are logged.
type Writer struct {
	node, version string
	head          Head
	stateFile     string
	send          func(fields map[string]string) error
	log           *slog.Logger
	problem       string // the last error of write; "" if the last entry was written without one
}

// NewWriter writes the begin entry, and returns a writer. It continues the chain whose newest entry
// is stored in stateFile, or starts a new chain. node is the name of this node, and version the
// version of crmbridge.
//
// newest is the newest entry of this node in the journal; the zero Head if unknown. After a loss of
// power it can be newer than stateFile. If it is older, entries were lost, and the begin entry
// states their numbers.
func NewWriter(node, version, stateFile string, newest Head, log *slog.Logger) (*Writer, error) {
	return NewWriterTo(node, version, stateFile, newest, log, sendToJournal)
}

// NewWriterTo is like NewWriter, but passes the entries to send instead of journald.
func NewWriterTo(node, version, stateFile string, newest Head, log *slog.Logger, send func(map[string]string) error) (*Writer, error) {
	head, err := StoredHead(stateFile)
	if err != nil {
		return nil, err
	}
	w := &Writer{node: node, version: version, head: head, stateFile: stateFile, send: send, log: log}
	var lost uint64
	switch {
	case newest.Chain != "" && (w.head.Chain == "" || newest.Chain == w.head.Chain && newest.Sequence > w.head.Sequence):
		w.head = newest
	case newest.Chain == w.head.Chain && newest.Sequence < w.head.Sequence:
		lost = newest.Sequence + 1
	}
	if w.head.Chain == "" {
		id := make([]byte, 16)
		_, _ = rand.Read(id) // never fails, by its documentation
		w.head = Head{Chain: hex.EncodeToString(id), Hash: firstPreviousHash()}
	}
	w.writeBegin(lost)
	return w, nil
}

// writeBegin writes the begin entry. If firstLost is not 0, the entries from this number on are
// missing in the journal, and the entry states it.
func (w *Writer) writeBegin(firstLost uint64) {
	fields := map[string]string{
		fieldMessage: "crmbridge " + w.version + " started", fieldID: messageID("begin"), fieldPriority: priorityNotice, fieldType: typeBegin,
	}
	if firstLost > 0 {
		fields[fieldLost] = strconv.FormatUint(firstLost, 10)
		fields[fieldMessage] += fmt.Sprintf("; %s lost in the previous crash", describeEntries(firstLost, w.head.Sequence))
	}
	w.write(fields)
}

// Close writes the end entry. The next Writer continues the chain.
func (w *Writer) Close() {
	w.write(map[string]string{
		fieldMessage: "crmbridge stopped", fieldID: messageID("end"), fieldPriority: priorityNotice, fieldType: typeEnd,
	})
}

// Head identifies the newest entry that was written.
func (w *Writer) Head() Head { return w.head }

// WriteEvent writes an event.
func (w *Writer) WriteEvent(e incident.Event) error {
	fields, err := eventFields(e)
	if err != nil {
		return err
	}
	w.write(fields)
	return nil
}

// WriteRecord sends a record to journald with the priority crit, so that journald writes it to the
// disk at once. WriteRecord does not wait for that.
func (w *Writer) WriteRecord(r incident.Record) error {
	fields, err := recordFields(r)
	if err != nil {
		return err
	}
	w.write(fields)
	return nil
}

// write completes the fields of an entry, and writes it as the next one of the chain. The state
// file is written first: after a crash in between, an entry is missing, which Verify reports, but
// no number is used twice.
func (w *Writer) write(fields map[string]string) {
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	next := Head{Chain: w.head.Chain, Sequence: w.head.Sequence + 1}
	fields[fieldSyslog], fields[fieldNode], fields[fieldVersion] = Identifier, w.node, w.version
	fields[fieldChain], fields[fieldSequence], fields[fieldPrevious] = next.Chain, strconv.FormatUint(next.Sequence, 10), w.head.Hash
	maps.DeleteFunc(fields, func(_, value string) bool { return value == "" })
	for name, value := range fields {
		// journald accepts any bytes, but JSON only valid UTF-8.
		fields[name] = strings.ToValidUTF8(strings.TrimRight(value, "\n"), "\uFFFD")
	}
	next.Hash = hashFields(fields)
	fields[fieldHash] = next.Hash
	w.head = next
	stored := w.storeHead(next)
	w.logProblem(errors.Join(stored, w.send(fields)))
}

// logProblem logs the error of write, unless the previous entry had the same one.
func (w *Writer) logProblem(err error) {
	if err == nil {
		w.problem = ""
		return
	}
	if err.Error() != w.problem {
		w.problem = err.Error()
		w.log.Error("problem while writing a journal entry; the following entries are still written", "error", err)
	}
}

// StoredHead identifies the newest entry that the daemon of this node wrote, according to its state
// file; the zero Head if the daemon never ran here.
func StoredHead(stateFile string) (Head, error) {
	text, err := os.ReadFile(stateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(text) == 0: // the file can be empty after a loss of power
		return Head{}, nil
	case err != nil:
		return Head{}, fmt.Errorf("read the number of the newest journal entry: %w", err)
	}
	var h Head
	if err := json.Unmarshal(text, &h); err != nil || h.Chain == "" || len(h.Hash) != len(firstPreviousHash()) {
		return Head{}, fmt.Errorf("%s is damaged: remove this file and start the daemon again; the daemon then reads its newest entry from the journal", stateFile)
	}
	return h, nil
}

// storeHead replaces the state file, which identifies the newest entry. It does not wait for the
// disk.
func (w *Writer) storeHead(h Head) error {
	text, err := json.Marshal(h)
	if err == nil {
		err = atomicfile.ReplaceWithoutSync(w.stateFile, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("store the number of the newest journal entry: %w", err)
	}
	return nil
}

// sendToJournal sends an entry to journald.
func sendToJournal(fields map[string]string) error {
	rest := maps.Clone(fields)
	priority, err := strconv.Atoi(fields[fieldPriority])
	if err != nil {
		return fmt.Errorf("invalid priority %q: %w", fields[fieldPriority], err)
	}
	delete(rest, fieldMessage)
	delete(rest, fieldPriority)
	if err := journal.Send(fields[fieldMessage], journal.Priority(priority), rest); err != nil {
		return fmt.Errorf("send an entry to journald: %w", err)
	}
	return nil
}
