package ipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"testing"
)

// TestDecodeRequest: Decode returns the ID and the XML of encodeRequest.
func TestDecodeRequest(t *testing.T) {
	for _, xml := range []string{"<a/>", "", strings.Repeat("x", 200_000)} {
		id, got, err := Decode(encodeRequest(7, []byte(xml)))
		if err != nil || id != 7 || string(got) != xml {
			t.Errorf("%d bytes of XML: got %d bytes, ID %d, %v", len(xml), len(got), id, err)
		}
	}
}

// compressedPatch returns a message of a real daemon: a patch of 190 kB, compressed with bzip2.
func compressedPatch(t testing.TB) []byte {
	t.Helper()
	b, err := os.ReadFile("testdata/compressed.message")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestCompressedMessage(t *testing.T) {
	b := compressedPatch(t)
	id, xml, err := Decode(b)
	if err != nil || id != 9 {
		t.Fatalf("id %d, %v", id, err)
	}
	p, ok, err := ParsePatch(xml)
	if err != nil || !ok || len(p.Diff.FindElements(".//nvpair")) != 4000 || p.Target.String() != "0.5.8" {
		t.Errorf("patch %+v, %v, %v", p.Target, ok, err)
	}
	for name, change := range map[string]func([]byte){
		"less XML than the header states":            func(b []byte) { binary.NativeEndian.PutUint32(b[offPlain:], 1<<20) },
		"more XML than the header states":            func(b []byte) { binary.NativeEndian.PutUint32(b[offPlain:], 1000) },
		"larger than the maximum":                    func(b []byte) { binary.NativeEndian.PutUint32(b[offPlain:], largestDocument+1) },
		"a size of 0":                                func(b []byte) { binary.NativeEndian.PutUint32(b[offPlain:], 0) },
		"no bzip2":                                   func(b []byte) { b[headerSize] = 'X' },
		"a damaged block":                            func(b []byte) { b[len(b)/2] ^= 0xFF },
		"more compressed bytes than the message has": func(b []byte) { binary.NativeEndian.PutUint32(b[offCompressed:], 1<<31) },
		"no compressed bytes":                        func(b []byte) { binary.NativeEndian.PutUint32(b[offCompressed:], 0) },
	} {
		t.Run(name, func(t *testing.T) {
			b := bytes.Clone(compressedPatch(t))
			change(b)
			if _, _, err := Decode(b); !errors.Is(err, ErrMalformed) {
				t.Errorf("got %v, want ErrMalformed", err)
			}
		})
	}
}

func TestMalformedMessages(t *testing.T) {
	for name, change := range map[string]func([]byte) []byte{
		"no header":                       func(b []byte) []byte { return b[:headerSize-1] },
		"another version":                 func(b []byte) []byte { b[offVersion] = 2; return b },
		"a multipart message":             func(b []byte) []byte { b[offFlags+2] |= 1 << 3; return b },
		"more XML than the header states": func(b []byte) []byte { b[offPlain]++; return b },
		"no NUL at the end":               func(b []byte) []byte { b[len(b)-1] = 'x'; return b },
		"no XML":                          func(b []byte) []byte { b[offPlain] = 0; return b },
	} {
		t.Run(name, func(t *testing.T) {
			if _, _, err := Decode(change(encodeRequest(1, []byte("<a/>")))); !errors.Is(err, ErrMalformed) {
				t.Errorf("got %v, want ErrMalformed", err)
			}
		})
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encodeRequest(1, []byte("<a/>")))
	f.Add(compressedPatch(f))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= headerSize && binary.NativeEndian.Uint32(b[offPlain:]) > 1<<20 {
			return // decompressing so much takes too long for a fuzz test
		}
		_, xml, err := Decode(b)
		if err == nil && len(xml) > largestDocument {
			t.Fatalf("%d bytes", len(xml))
		}
		if err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatalf("unexpected error: %v", err)
		}
	})
}

// FuzzParsers parses random XML with every parser of this package.
func FuzzParsers(f *testing.F) {
	f.Add([]byte(patch("0.5.7", "0.5.8")))
	f.Add([]byte(fenced))
	f.Add([]byte(history))
	f.Fuzz(func(t *testing.T, xml []byte) {
		root, err := parseXML(xml)
		if err != nil {
			return
		}
		if p, ok, err := parsePatch(root); err == nil && ok && p.Diff == nil {
			t.Fatal("a patch without a diff")
		}
		_, _ = parseFencing(root)
		_, _ = parseHistory(root)
		_, _ = parseValues(root)
		_ = checkAck(root)
	})
}

func BenchmarkPatch(b *testing.B) {
	message := encodeRequest(1, []byte(patch("0.5.7", "0.5.8")))
	b.SetBytes(int64(len(message)))
	b.ReportAllocs()
	for b.Loop() {
		root, err := parseEvent(message)
		if err != nil {
			b.Fatal(err)
		}
		if _, ok, err := parsePatch(root); !ok || err != nil {
			b.Fatal(ok, err)
		}
	}
}

func BenchmarkCompressedPatch(b *testing.B) {
	message := compressedPatch(b)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := parseEvent(message); err != nil {
			b.Fatal(err)
		}
	}
}
