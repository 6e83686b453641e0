package corosync

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
)

// Messages of the service "cmap".
const (
	cmapGet         = 2
	cmapIterateInit = 4
	cmapIterateNext = 5
	cmapIterateEnd  = 6
	nameField       = 264 // mar_name_t: uint16 length, aligned to 8, and 256 bytes
	longestName     = 255
	// maxValue is the buffer size for a value.
	maxValue = 16 << 10
	// maxKeys is the maximum number of keys; a cluster has a few hundred.
	maxKeys = 100_000
)

// Map reads Corosync's configuration map (cmap_overview(7)).
type Map struct{ conn conn }

// NewMap creates a Map on a connection to the service "cmap".
func NewMap(c conn) *Map { return &Map{conn: c} }

// Value is a value of the map with its type (cmap_value_types_t).
type Value struct {
	Type uint8
	Raw  []byte
}

// Types of values that Value can convert.
const (
	typeUint8  = 2
	typeUint16 = 4
	typeUint32 = 6
	typeUint64 = 8
	typeString = 11
)

// String returns a string value, a number in decimal, or other bytes in hexadecimal.
func (v Value) String() string {
	if v.Type == typeString {
		return string(bytes.TrimRight(v.Raw, "\x00"))
	}
	if n, err := v.Uint(); err == nil {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%x", v.Raw)
}

// Uint returns the value of an unsigned number of any size. Other types are an error.
func (v Value) Uint() (uint64, error) {
	switch {
	case v.Type == typeUint8 && len(v.Raw) == 1:
		return uint64(v.Raw[0]), nil
	case v.Type == typeUint16 && len(v.Raw) == 2:
		return uint64(binary.NativeEndian.Uint16(v.Raw)), nil
	case v.Type == typeUint32 && len(v.Raw) == 4:
		return uint64(binary.NativeEndian.Uint32(v.Raw)), nil
	case v.Type == typeUint64 && len(v.Raw) == 8:
		return binary.NativeEndian.Uint64(v.Raw), nil
	}
	return 0, fmt.Errorf("%w: the value is not an unsigned number (type %d, %d bytes)", ErrMalformed, v.Type, len(v.Raw))
}

// Get reads the value of a key. It returns ErrNotExist if the key does not exist.
func (m *Map) Get(ctx context.Context, key string) (Value, error) {
	v, err := m.get(ctx, key)
	if err != nil {
		return Value{}, fmt.Errorf("read the key %s from Corosync's cmap: %w", key, err)
	}
	return v, nil
}

// get reads the value of a key. Get adds the key to its errors.
func (m *Map) get(ctx context.Context, key string) (Value, error) {
	const offLength, offType, offValue = responseHeader, responseHeader + 8, responseHeader + 16
	message := newRequest(cmapGet, nameField+8)
	if err := putName(message[requestHeader:], key); err != nil {
		return Value{}, err
	}
	binary.NativeEndian.PutUint64(message[requestHeader+nameField:], maxValue)
	b, err := sendRequest(ctx, m.conn, message, cmapGet, offValue)
	if err != nil {
		return Value{}, err
	}
	length := binary.NativeEndian.Uint64(b[offLength:])
	if length > uint64(len(b)-offValue) {
		return Value{}, fmt.Errorf("%w: the value should have %d bytes, but only %d bytes arrived", ErrMalformed, length, len(b)-offValue)
	}
	return Value{Type: b[offType], Raw: b[offValue:][:length]}, nil
}

// Keys returns all keys that start with prefix.
func (m *Map) Keys(ctx context.Context, prefix string) ([]string, error) {
	keys, err := m.keys(ctx, prefix)
	if err != nil {
		return nil, fmt.Errorf("list the keys %s* in Corosync's cmap: %w", prefix, err)
	}
	return keys, nil
}

// keys returns all keys that start with prefix. Keys adds the prefix to its errors. After an error,
// the iteration stays open in Corosync.
func (m *Map) keys(ctx context.Context, prefix string) (keys []string, err error) {
	begin := newRequest(cmapIterateInit, nameField)
	if err := putName(begin[requestHeader:], prefix); err != nil {
		return nil, err
	}
	b, err := sendRequest(ctx, m.conn, begin, cmapIterateInit, responseHeader+8)
	if err != nil {
		return nil, err
	}
	handle := binary.NativeEndian.Uint64(b[responseHeader:])
	step := func(id uint32) []byte {
		message := newRequest(id, 8)
		binary.NativeEndian.PutUint64(message[requestHeader:], handle)
		return message
	}
	for len(keys) < maxKeys {
		b, err := sendRequest(ctx, m.conn, step(cmapIterateNext), cmapIterateNext, responseHeader+nameField)
		if errors.Is(err, errNoSections) {
			_, err = sendRequest(ctx, m.conn, step(cmapIterateEnd), cmapIterateEnd, responseHeader)
			return keys, err
		}
		if err != nil {
			return nil, err
		}
		key, err := readName(b[responseHeader:])
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return nil, fmt.Errorf("%w: more than %d keys", ErrMalformed, maxKeys)
}

// putName writes a key into a request. A key of more than 255 bytes is an error.
func putName(b []byte, name string) error {
	if len(name) > longestName {
		return fmt.Errorf("the key %q is longer than %d bytes", name, longestName)
	}
	binary.NativeEndian.PutUint16(b, uint16(len(name)))
	copy(b[8:nameField], name)
	return nil
}

// readName reads a key from a response.
func readName(b []byte) (string, error) {
	n := binary.NativeEndian.Uint16(b)
	if n > nameField-8 {
		return "", fmt.Errorf("%w: the name of a key has %d bytes", ErrMalformed, n)
	}
	return string(b[8:][:n]), nil
}
