package service

import (
	"bufio"
	"context"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// forgetfulSystemd leaves a bus instead of answering each second request, and returns, as in systemctl daemon-reexec. It has no
// job, and sends no signal.
type forgetfulSystemd struct {
	t               *testing.T
	address, active string
	requests        atomic.Int32
}

// newForgetfulService returns a Service on a bus of its own. All units have the ActiveState active.
func newForgetfulService(t *testing.T, active string) *Service {
	t.Helper()
	bus := exec.CommandContext(t.Context(), "dbus-daemon", "--session", "--nofork", "--print-address", "--address=unix:dir="+t.TempDir())
	output, _ := bus.StdoutPipe() // Start returns its error
	if err := bus.Start(); err != nil {
		t.Fatalf("%v; install the package dbus", err)
	}
	t.Cleanup(func() { _ = bus.Wait() })                   // the end of the test has killed it
	address, _ := bufio.NewReader(output).ReadString('\n') // without it, the connection fails
	f := &forgetfulSystemd{t: t, address: strings.TrimSpace(address), active: active}
	f.join()
	conn, err := dbus.NewConnection(func() (*godbus.Conn, error) { return godbus.Connect(f.address) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return &Service{conn: conn}
}

func (f *forgetfulSystemd) join() {
	conn, err := godbus.Connect(f.address, godbus.WithContext(f.t.Context()))
	if err != nil {
		return // the test has ended, or fails without an answer
	}
	receive := func() {
		if f.requests.Add(1)%2 == 1 {
			conn.Close()
			f.join()
		}
	}
	properties := map[string]godbus.Variant{"ActiveState": godbus.MakeVariant(f.active), "Job": godbus.MakeVariant(struct {
		ID   uint32
		Path godbus.ObjectPath
	}{0, "/"})}
	methods := map[string]any{
		"GetAll":   func(string) (map[string]godbus.Variant, *godbus.Error) { receive(); return properties, nil },
		"Get":      func(_, name string) (godbus.Variant, *godbus.Error) { receive(); return properties[name], nil },
		"KillUnit": func(string, string, int32) *godbus.Error { receive(); return nil },
		"Reload":   func() *godbus.Error { receive(); return nil },
		"StopUnit": func(string, string) (godbus.ObjectPath, *godbus.Error) { receive(); return "/job/1", nil },
	}
	// Without these, the requests of the test fail.
	_ = conn.ExportMethodTable(methods, "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager")
	_ = conn.ExportSubtreeMethodTable(methods, "/org/freedesktop/systemd1/unit", "org.freedesktop.DBus.Properties")
	_, _ = conn.RequestName("org.freedesktop.systemd1", 0)
}

func TestLostRequestsAreRepeated(t *testing.T) {
	t.Parallel()
	s := newForgetfulService(t, "active")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if state, err := s.State(ctx); err != nil || state.Active != "active" {
		t.Errorf("State: %+v, %v", state, err)
	}
	for name, err := range map[string]error{
		"signalUnit": s.signalUnit(ctx, syscall.SIGTERM), "reloadSystemd": s.reloadSystemd(ctx), "stopHelper": s.stopHelper(ctx),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStartEndsWithoutTheSignalOfItsJob(t *testing.T) {
	t.Parallel()
	for active, hasStarted := range map[string]bool{"active": true, "failed": false} {
		t.Run(active, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			result, err := newForgetfulService(t, active).awaitStartJob(ctx, nil, func(context.Context, string) error { return nil })
			if err != nil || (result == jobDone) != hasStarted {
				t.Errorf("the result is %q, %v", result, err)
			}
		})
	}
}
