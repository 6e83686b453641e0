// Package keyfile reads the keys of MariaDB's plugin file_key_management, with which a server encrypts its tables and its
// binary logs.
package keyfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha1" //nolint:gosec // the plugin derives the key of its file with it
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The variables of the plugin.
const (
	fileVariable      = "file_key_management_filename"
	passwordVariable  = "file_key_management_filekey"
	algorithmVariable = "file_key_management_encryption_algorithm"
)

// Set has all that a server needs to read encrypted data. Backups store it as JSON. The zero value has no keys.
type Set struct {
	Variables map[string]string `json:"variables"` // with absolute paths
	Files     map[string][]byte `json:"files"`     // by their paths
}

// Paths returns the key file, and then the file with its password, as far as the variables of a server name them.
func Paths(variables map[string]string) []string {
	var files []string
	if file := variables[fileVariable]; file != "" {
		files = append(files, file)
	}
	// Without this prefix, the value is the password itself.
	if file, ok := strings.CutPrefix(variables[passwordVariable], "FILE:"); ok {
		files = append(files, file)
	}
	for i, file := range files {
		if !filepath.IsAbs(file) { // the server starts in datadir
			file = filepath.Join(variables["datadir"], file)
		}
		files[i] = filepath.Clean(file)
	}
	return files
}

// Read reads the files that the variables of a server name.
func Read(variables map[string]string) (Set, error) {
	if variables[fileVariable] == "" {
		return Set{}, nil
	}
	paths := Paths(variables)
	s := Set{Files: map[string][]byte{}, Variables: map[string]string{
		fileVariable: paths[0], passwordVariable: variables[passwordVariable], algorithmVariable: variables[algorithmVariable],
	}}
	if len(paths) > 1 {
		s.Variables[passwordVariable] = "FILE:" + paths[1]
	}
	for _, path := range paths {
		var err error
		if s.Files[path], err = os.ReadFile(path); err != nil {
			return Set{}, fmt.Errorf("read the keys of the server: %w", err)
		}
	}
	return s, nil
}

// IsEmpty reports whether the server has no key file.
func (s Set) IsEmpty() bool { return len(s.Files) == 0 }

// keyLine is ID;KEY. The plugin ignores all that follows.
var keyLine = regexp.MustCompile(`(?m)^\s*(\d+);([0-9a-fA-F]+)`)

// Keys returns the keys by their IDs.
func (s Set) Keys() (map[uint64][]byte, error) {
	path := s.Variables[fileVariable]
	text := s.Files[path]
	if sealed, isSealed := bytes.CutPrefix(text, []byte("Salted__")); isSealed {
		password := []byte(s.Variables[passwordVariable])
		if file, ok := bytes.CutPrefix(password, []byte("FILE:")); ok {
			password = bytes.TrimRight(s.Files[string(file)], "\r\n")
		}
		var err error
		if text, err = unseal(sealed, password); err != nil {
			return nil, fmt.Errorf("decrypt the key file %s: %w", path, err)
		}
	}
	keys := map[uint64][]byte{}
	for _, match := range keyLine.FindAllSubmatch(text, -1) {
		id, idErr := strconv.ParseUint(string(match[1]), 10, 32)
		key, err := hex.DecodeString(string(match[2]))
		if idErr != nil || err != nil { // these errors would repeat a part of the key
			return nil, fmt.Errorf("the key file %s has a line that is not of the form ID;KEY", path)
		}
		keys[id] = key
	}
	return keys, nil
}

// unseal decrypts the output of "openssl enc -aes-256-cbc -md sha1", from its salt on.
func unseal(sealed, password []byte) ([]byte, error) {
	const saltSize, keySize = 8, 32
	if len(sealed) <= saltSize || (len(sealed)-saltSize)%aes.BlockSize != 0 {
		return nil, errors.New("it is incomplete")
	}
	var derived, digest []byte
	for len(derived) < keySize+aes.BlockSize {
		sum := sha1.Sum(slices.Concat(digest, password, sealed[:saltSize])) //nolint:gosec // see the import
		digest, derived = sum[:], append(derived, sum[:]...)
	}
	block, _ := aes.NewCipher(derived[:keySize]) // the size is valid
	text := make([]byte, len(sealed)-saltSize)
	cipher.NewCBCDecrypter(block, derived[keySize:keySize+aes.BlockSize]).CryptBlocks(text, sealed[saltSize:])
	padding := int(text[len(text)-1])
	if padding == 0 || padding > aes.BlockSize || !bytes.HasSuffix(text, bytes.Repeat(text[len(text)-1:], padding)) {
		return nil, errors.New("the password is wrong")
	}
	return text[:len(text)-padding], nil
}

// LogKey returns the key of the binary logs; nil if there is none.
func (s Set) LogKey() []byte {
	keys, _ := s.Keys() // the reader of an encrypted log reports that it has no key
	return keys[1]
}

// Covers reports whether a server with these keys can read all that one with the other keys has written.
func (s Set) Covers(other Set) bool {
	own, _ := s.Keys() // then it has none
	needed, err := other.Keys()
	for id, key := range needed {
		if !bytes.Equal(own[id], key) {
			return false
		}
	}
	return err == nil
}
