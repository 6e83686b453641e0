package journal

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// maxFieldSize is the maximum size of a field; a record has some kilobytes.
const maxFieldSize = 64 << 20

// ErrMalformed means that the input is not output of journalctl -o json or -o export.
var ErrMalformed = errors.New("invalid output of journalctl")

// ErrFieldMissing means that an export lacks a field. Without --all, journalctl -o json replaces
// fields of more than 4096 bytes by null (systemd, Journal JSON Format).
var ErrFieldMissing = errors.New("the export lacks this field: create the export again with journalctl -o export")

// parseJSON parses the output of journalctl -o json, and calls each with every entry until it
// returns an error. Repeated fields are ignored, because crmbridge writes none. If a field of
// crmbridge is null, the error is ErrFieldMissing.
func parseJSON(r io.Reader, each func(fields map[string]string) error) error {
	for dec := json.NewDecoder(r); ; {
		var raw map[string]json.RawMessage
		switch err := dec.Decode(&raw); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("%w -o json: %w", ErrMalformed, err)
		}
		fields := make(map[string]string, len(raw))
		for name, value := range raw {
			switch text, ok := textOf(value); {
			case ok:
				fields[name] = text
			case strings.HasPrefix(name, prefix) && bytes.Equal(value, []byte("null")):
				return fmt.Errorf("%s: %w", name, ErrFieldMissing)
			}
		}
		if err := each(fields); err != nil {
			return err
		}
	}
}

// textOf returns the value of a field as text; false if the field is null or repeated. journalctl
// prints a string, or an array of bytes if the text has unprintable characters (systemd, Journal
// JSON Format).
func textOf(value json.RawMessage) (string, bool) {
	var text string
	if json.Unmarshal(value, &text) == nil && !bytes.Equal(value, []byte("null")) {
		return text, true
	}
	var numbers []uint8Number
	if json.Unmarshal(value, &numbers) != nil || numbers == nil {
		return "", false
	}
	b := make([]byte, len(numbers))
	for i, n := range numbers {
		b[i] = byte(n)
	}
	return string(b), true
}

// uint8Number is a byte in JSON. encoding/json would read a []byte as base64.
type uint8Number uint8

// parseExport parses the Journal Export Format, and calls each with every entry until it returns an
// error. A field is a line NAME=VALUE, or NAME followed by a 64-bit length, the value and a
// newline. An empty line ends an entry.
func parseExport(r io.Reader, each func(fields map[string]string) error) error {
	in := bufio.NewReader(r)
	fields := map[string]string{}
	finish := func() error {
		if len(fields) == 0 {
			return nil
		}
		f := fields
		fields = map[string]string{}
		return each(f)
	}
	for {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			if len(line) > 0 {
				return fmt.Errorf("%w -o export: the last line is incomplete", ErrMalformed)
			}
			return finish()
		}
		if err != nil {
			return fmt.Errorf("read an exported journal: %w", err)
		}
		line = line[:len(line)-1]
		if len(line) == 0 {
			if err := finish(); err != nil {
				return err
			}
			continue
		}
		name, value, text := bytes.Cut(line, []byte("="))
		if !text {
			if value, err = readBinary(in); err != nil {
				return fmt.Errorf("%w -o export: field %.64q: %w", ErrMalformed, name, err)
			}
		}
		fields[string(name)] = string(value)
	}
}

// readBinary reads the length, the value and the final newline of a binary field, and returns the
// value.
func readBinary(in *bufio.Reader) ([]byte, error) {
	var size [8]byte
	if _, err := io.ReadFull(in, size[:]); err != nil {
		return nil, err
	}
	n := binary.LittleEndian.Uint64(size[:])
	if n > maxFieldSize {
		return nil, fmt.Errorf("the field has %d bytes; the maximum is %d", n, maxFieldSize)
	}
	// The buffer grows with the data, because n may be wrong.
	var value bytes.Buffer
	if copied, err := io.CopyN(&value, in, int64(n)); err != nil {
		return nil, fmt.Errorf("the value has only %d of %d bytes: %w", copied, n, err)
	}
	if end, err := in.ReadByte(); err != nil || end != '\n' {
		return nil, errors.New("no newline after the value")
	}
	return value.Bytes(), nil
}
