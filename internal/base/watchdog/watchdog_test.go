package watchdog

import (
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyProgressIsReported(t *testing.T) {
	address := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "notify"), Net: "unixgram"}
	systemd, err := net.ListenUnixgram("unixgram", address)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", address.Name)
	for timeout, want := range map[string]int{"30000000": 5, "": 0} {
		t.Setenv("WATCHDOG_USEC", timeout)
		synctest.Test(t, func(t *testing.T) {
			w := New()
			for range 15 {
				w.Progress()
				time.Sleep(time.Second)
			}
			time.Sleep(time.Hour)
			if got := w.Silence(); got != time.Hour+time.Second {
				t.Errorf("the silence is %v after a hang of an hour", got)
			}
			if isDue := w.Due() != nil; isDue != (want > 0) {
				t.Errorf("WATCHDOG_USEC=%s: an idle loop is woken: %v", timeout, isDue)
			}
		})
		if got := countMessages(t, systemd, address); got != want {
			t.Errorf("WATCHDOG_USEC=%s: %d messages, want %d", timeout, got, want)
		}
	}
}

// countMessages reads up to a message of its own.
func countMessages(t *testing.T, systemd *net.UnixConn, address *net.UnixAddr) (count int) {
	t.Helper()
	go func() {
		if conn, err := net.DialUnix("unixgram", nil, address); err == nil {
			_, _ = conn.Write([]byte("end")) // the read reports its absence
			conn.Close()
		}
	}()
	_ = systemd.SetReadDeadline(time.Now().Add(time.Minute)) // fails only if it is closed
	for text := make([]byte, 100); ; count++ {
		n, err := systemd.Read(text)
		if err != nil {
			t.Fatal(err)
		}
		if string(text[:n]) != "WATCHDOG=1" {
			return count
		}
	}
}
