package binlog

import (
	"bufio"
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
	"io"
	"math"
	"slices"
)

// With encrypt_binlog, the server encrypts each event after an EncryptionEvent by itself, and keeps its length. The length
// stays readable: the first four bytes of the event take its place while the rest is encrypted.
const (
	nonceLength = 12
	// eventLimit is more than max_allowed_packet allows. A longer event is damaged.
	eventLimit = 1<<30 + 1<<20
)

// logCipher decrypts the events of one file.
type logCipher struct {
	block     cipher.Block
	nonce     []byte
	isCounter bool // AES_CTR instead of AES_CBC
}

// findCipher returns the cipher that turns the first encrypted event, which is at an offset, into a valid one; or nil. The
// file names neither the key nor the algorithm.
func findCipher(keys [][]byte, nonce, event []byte, offset int64) *logCipher {
	for _, key := range keys {
		block, err := aes.NewCipher(key)
		if err != nil {
			continue
		}
		for _, isCounter := range []bool{false, true} {
			c, trial := logCipher{block, nonce, isCounter}, slices.Clone(event)
			c.decrypt(trial, offset)
			if int64(DecodeHeader(trial).End) == offset+int64(len(event)) {
				return &c
			}
		}
	}
	return nil
}

// decrypt decrypts the event at an offset, in place.
func (c *logCipher) decrypt(event []byte, offset int64) {
	iv := binary.LittleEndian.AppendUint32(slices.Clone(c.nonce), uint32(offset&math.MaxUint32))
	length := [4]byte(event[lengthOffset:])
	copy(event[lengthOffset:], event[:4])
	if text := event[4:]; c.isCounter {
		cipher.NewCTR(c.block, iv).XORKeyStream(text, text)
	} else { // the server pads nothing, and masks an incomplete block with the encrypted IV
		whole := len(text) - len(text)%aes.BlockSize
		cipher.NewCBCDecrypter(c.block, iv).CryptBlocks(text[:whole], text[:whole])
		c.block.Encrypt(iv, iv)
		subtle.XORBytes(text[whole:], text[whole:], iv)
	}
	copy(event[:4], event[lengthOffset:])
	copy(event[lengthOffset:], length[:])
}

// readWhole returns the next event as it is in the file. Its buffer grows only with the bytes that exist.
func readWhole(input *bufio.Reader) ([]byte, error) {
	header, err := input.Peek(HeaderLength)
	if err != nil {
		return nil, err
	}
	length := int64(DecodeHeader(header).Length)
	if length < HeaderLength || length > eventLimit {
		return nil, io.ErrUnexpectedEOF
	}
	event := bytes.NewBuffer(make([]byte, 0, min(length, textLimit)+bytes.MinRead))
	_, err = io.CopyN(event, input, length)
	return event.Bytes(), err
}

// decrypter reads encrypted events as plain ones.
type decrypter struct {
	cipher *logCipher
	input  *bufio.Reader
	offset int64  // of the next event in input
	rest   []byte // of the last event
}

func (d *decrypter) Read(buffer []byte) (int, error) {
	if len(d.rest) == 0 {
		event, err := readWhole(d.input)
		if err != nil {
			return 0, err
		}
		d.cipher.decrypt(event, d.offset)
		d.rest, d.offset = event, d.offset+int64(len(event))
	}
	n := copy(buffer, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

// plain returns the events between two offsets of the file.
func (r *eventReader) plain(start, end int64) io.Reader {
	section := io.NewSectionReader(r.file, start, end-start)
	if r.cipher == nil {
		return section
	}
	return &decrypter{cipher: r.cipher, input: bufio.NewReader(section), offset: start}
}

// seek goes on with the event at an offset.
func (r *eventReader) seek(offset int64) {
	r.offset = offset
	r.input.Reset(r.plain(offset, math.MaxInt64))
}
