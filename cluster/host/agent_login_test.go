package host

import (
	"errors"
	"io"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb"
)

// serveLogin returns the socket of a server that answers one login with a packet.
func serveLogin(t *testing.T, answer string) string {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	packet := func(sequence byte, payload string) []byte {
		return append([]byte{byte(len(payload)), 0, 0, sequence}, payload...)
	}
	greeting := "\x0a10.11.14-MariaDB\x00\x01\x00\x00\x0012345678\x00\xff\xf7\x2d\x02\x00\x08\x00\x15" + strings.Repeat("\x00", 10) +
		"123456789012\x00mysql_native_password\x00"
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = conn.Write(packet(0, greeting)) // each error fails the login
		_, _ = conn.Read(make([]byte, 1))
		_, _ = conn.Write(packet(2, answer))
		_, _ = io.Copy(io.Discard, conn)
	}()
	return socket
}

func TestLogInAsOwner(t *testing.T) {
	own, err := user.Current()
	must(t, err)
	for name, c := range map[string]struct {
		answer string
		code   int
	}{
		"accepted": {"\x00\x00\x00\x02\x00\x00\x00", 0},
		"denied":   {"\xff\xa2\x06#28000Access denied", mariadb.AccessDeniedNoPassword},
		"pam":      {"\xfedialog\x00\x05Password: ", mariadb.PluginNotSupported},
		"gssapi":   {"\xfeauth_gssapi_client\x00principal\x00", mariadb.PluginNotSupported},
	} {
		account, err := Machine{}.LogInAsOwner(serveLogin(t, c.answer), time.Minute)
		if refusal, _ := errors.AsType[state.QueryError](err); account != own.Username || refusal.Code != c.code || (err == nil) != (c.code == 0) {
			t.Errorf("%s: account %q, error %v; want the code %d", name, account, err, c.code)
		}
	}
}

func TestLogInAsOwnerWithoutName(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("only root can give a socket away; run the test as root")
	}
	socket := serveLogin(t, "")
	must(t, os.Chown(socket, 54321, -1))
	if _, err := (Machine{}).LogInAsOwner(socket, time.Minute); !errors.Is(err, state.ErrOSUser) {
		t.Errorf("error %v", err)
	}
}
