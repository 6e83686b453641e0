package keyfile

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func plain(text string) Set {
	return Set{Variables: map[string]string{fileVariable: "/keys"}, Files: map[string][]byte{"/keys": []byte(text)}}
}

func TestSealedFile(t *testing.T) {
	directory := t.TempDir()
	openssl := exec.Command("openssl", "enc", "-aes-256-cbc", "-md", "sha1", "-S", "0102030405060708", "-k", "open sesame")
	openssl.Stdin = strings.NewReader("# keys\r\n1;" + strings.Repeat("a7", 32) + "\r\n 20;" + strings.Repeat("0B", 16) + " new")
	sealed, err := openssl.Output()
	if err != nil {
		t.Fatal(err)
	}
	header := []byte("Salted__\x01\x02\x03\x04\x05\x06\x07\x08") // with -S, only some releases write it
	for name, text := range map[string][]byte{"keys": append(header, bytes.TrimPrefix(sealed, header)...), "password": []byte("open sesame\r\n")} {
		if err := os.WriteFile(filepath.Join(directory, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for password, isRight := range map[string]bool{"open sesame": true, "FILE:password": true, "another": false, "": false} {
		s, err := Read(map[string]string{"datadir": directory, fileVariable: "keys", passwordVariable: password})
		if err != nil {
			t.Fatal(err)
		}
		if keys, err := s.Keys(); (err == nil) != isRight || isRight && (len(keys) != 2 || !bytes.Equal(s.LogKey(), bytes.Repeat([]byte{0xa7}, 32))) {
			t.Errorf("with %q: %d keys, %v", password, len(keys), err)
		}
	}
}

func TestCovers(t *testing.T) {
	for text, want := range map[string]bool{"2;bb\n1;AA\n3;cc": true, "1;aa": false, "1;aa\n2;cc": false, "": false, "Salted__": false} {
		if got := plain(text).Covers(plain("1;aa\n2;bb\n")); got != want {
			t.Errorf("%q: got %v", text, got)
		}
	}
}
