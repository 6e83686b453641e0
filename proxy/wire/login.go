package wire

import (
	"bytes"
	"encoding/binary"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// MariaDB's own capabilities. They count if CLIENT_LONG_PASSWORD is not set.
const (
	BulkOperations   uint32 = 1 << 2
	ExtendedMetadata uint32 = 1 << 3
)

// ComBulkExecute is MariaDB's command that executes a prepared statement for many rows.
const ComBulkExecute byte = 0xfa

// SaltSize is the size of the challenge for a password.
const SaltSize = 20

// MaxLogin limits the packets of a login.
const MaxLogin = 128 << 10

// Greeting is the first packet of a server. Its plugin is mysql_native_password.
type Greeting struct {
	Version                string
	ID                     uint32
	Salt                   []byte
	Capabilities, Extended uint32
	Collation              byte
	Status                 uint16
}

// ParseGreeting parses that packet.
func ParseGreeting(packet []byte) (Greeting, error) {
	f := fields{rest: packet}
	if byte(f.fixed(1)) != mysql.ClassicProtocolVersion {
		return Greeting{}, ErrMalformed
	}
	g := Greeting{Version: f.terminated(), ID: uint32(f.fixed(4)), Salt: bytes.Clone(f.bytes(8))}
	f.bytes(1)
	g.Capabilities, g.Collation, g.Status = uint32(f.fixed(2)), byte(f.fixed(1)), uint16(f.fixed(2))
	g.Capabilities |= uint32(f.fixed(2)) << 16
	f.bytes(7)
	g.Extended = uint32(f.fixed(4))
	g.Salt = append(g.Salt, f.bytes(SaltSize-8)...)
	return g, f.err
}

// Packet returns the packet. The salt must have SaltSize bytes.
func (g Greeting) Packet() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32(appendTerminated([]byte{mysql.ClassicProtocolVersion}, g.Version), g.ID)
	b = le.AppendUint16(appendTerminated(b, string(g.Salt[:8])), uint16(g.Capabilities))
	b = le.AppendUint16(le.AppendUint16(append(b, g.Collation), g.Status), uint16(g.Capabilities>>16))
	b = le.AppendUint32(append(b, SaltSize+1, 0, 0, 0, 0, 0, 0), g.Extended)
	return appendTerminated(appendTerminated(b, string(g.Salt[8:])), mysql.AUTH_NATIVE_PASSWORD)
}

// Login is the answer of a client to the greeting.
type Login struct {
	Capabilities, Extended uint32
	MaxPacket              uint32
	Collation              byte
	User, Database, Plugin string
	Proof                  []byte
	Attributes             []byte
}

// TLSRequestSize is the size of the beginning of a login, which a client sends alone to ask for TLS.
const TLSRequestSize = 32

// ParseLogin parses that packet, or a request for TLS.
func ParseLogin(packet []byte) (Login, error) {
	f := fields{rest: packet}
	l := Login{Capabilities: uint32(f.fixed(4)), MaxPacket: uint32(f.fixed(4)), Collation: byte(f.fixed(1))}
	f.bytes(19)
	if extended := uint32(f.fixed(4)); l.Capabilities&mysql.CLIENT_LONG_PASSWORD == 0 {
		l.Extended = extended
	}
	if l.Capabilities&mysql.CLIENT_PROTOCOL_41 == 0 {
		return l, ErrMalformed
	}
	if len(f.rest) == 0 {
		return l, f.err
	}
	l.User = f.terminated()
	if l.Capabilities&mysql.CLIENT_PLUGIN_AUTH_LENENC_CLIENT_DATA != 0 {
		l.Proof = bytes.Clone(f.counted())
	} else {
		l.Proof = bytes.Clone(f.bytes(f.fixed(1)))
	}
	if l.Capabilities&mysql.CLIENT_CONNECT_WITH_DB != 0 {
		l.Database = f.terminated()
	}
	l.readPlugin(&f)
	return l, f.err
}

// ChangeUser returns the login after the command COM_CHANGE_USER.
func (l Login) ChangeUser(packet []byte) (Login, error) {
	f := fields{rest: packet}
	f.bytes(1)
	l.User, l.Proof, l.Database = f.terminated(), bytes.Clone(f.bytes(f.fixed(1))), f.terminated()
	if len(f.rest) > 0 {
		l.Collation = byte(f.fixed(2))
	}
	l.readPlugin(&f)
	return l, f.err
}

func (l *Login) readPlugin(f *fields) {
	l.Plugin = mysql.AUTH_NATIVE_PASSWORD
	if l.Capabilities&mysql.CLIENT_PLUGIN_AUTH != 0 && len(f.rest) > 0 {
		l.Plugin = f.terminated()
	}
	if l.Capabilities&mysql.CLIENT_CONNECT_ATTRS != 0 && len(f.rest) > 0 {
		l.Attributes = bytes.Clone(f.counted())
	}
}

// Packet returns the packet. The proof must be shorter than 251 bytes.
func (l Login) Packet() []byte {
	le := binary.LittleEndian
	b := append(le.AppendUint32(le.AppendUint32(nil, l.Capabilities), l.MaxPacket), l.Collation)
	b = le.AppendUint32(append(b, make([]byte, 19)...), l.Extended)
	b = appendCounted(appendTerminated(b, l.User), l.Proof)
	if l.Capabilities&mysql.CLIENT_CONNECT_WITH_DB != 0 {
		b = appendTerminated(b, l.Database)
	}
	if l.Capabilities&mysql.CLIENT_PLUGIN_AUTH != 0 {
		b = appendTerminated(b, l.Plugin)
	}
	if l.Capabilities&mysql.CLIENT_CONNECT_ATTRS != 0 {
		b = appendCounted(b, l.Attributes)
	}
	return b
}

// ChangeUserPacket returns the command COM_CHANGE_USER for a connection with CLIENT_PLUGIN_AUTH.
func (l Login) ChangeUserPacket() []byte {
	b := appendCounted(appendTerminated([]byte{mysql.COM_CHANGE_USER}, l.User), l.Proof)
	b = appendTerminated(append(appendTerminated(b, l.Database), l.Collation, 0), l.Plugin)
	if l.Capabilities&mysql.CLIENT_CONNECT_ATTRS != 0 {
		b = appendCounted(b, l.Attributes)
	}
	return b
}

// SwitchPacket returns the request to prove the password with mysql_native_password.
func SwitchPacket(salt []byte) []byte {
	return appendTerminated(appendTerminated([]byte{mysql.EOF_HEADER}, mysql.AUTH_NATIVE_PASSWORD), string(salt))
}

// ParseSwitch parses the request to prove the password with another plugin.
func ParseSwitch(packet []byte) (plugin string, salt []byte) {
	f := fields{rest: packet}
	f.bytes(1)
	plugin = f.terminated()
	return plugin, f.rest
}
