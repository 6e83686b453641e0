//go:build lab

package ipc

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"holdfast/internal/system/corosync"
	"holdfast/internal/system/qb"
)

// TestMain turns the test binary into a recorder if it is run with the argument "record". The
// recorder writes all messages of the daemons to standard output, until its standard input ends.
// tests/cluster records crmbridge/incident/testdata with it.
func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1] != "record" {
		os.Exit(m.Run())
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	if err := record(ctx, json.NewEncoder(os.Stdout)); ctx.Err() == nil {
		fmt.Fprintf(os.Stderr, "record: %v\n", err)
		os.Exit(1)
	}
}

// entry is a line of a recording.
type entry struct {
	Received time.Time       `json:"received"`
	Source   string          `json:"source"` // snapshot, cib, fencer, history, quorum, journal, lost
	XML      string          `json:"xml,omitempty"`
	Message  []byte          `json:"message,omitempty"` // of Corosync, unchanged
	Journal  json.RawMessage `json:"journal,omitempty"`
	Error    string          `json:"error,omitempty"`
}

// recorder writes entries as lines of JSON.
type recorder struct {
	mu  sync.Mutex
	out *json.Encoder
}

func (r *recorder) write(e entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.out.Encode(e)
}

// record writes the messages of all sources to out until ctx ends.
func record(ctx context.Context, out *json.Encoder) error {
	r := &recorder{out: out}
	d, err := NewDialer()
	if err != nil {
		return err
	}
	var wg sync.WaitGroup
	follow := func(d *qb.Dialer, service string, serve func(context.Context, *qb.Conn) error) {
		wg.Go(func() {
			for ctx.Err() == nil {
				c, err := d.Dial(ctx, service)
				if err == nil {
					err = errors.Join(serve(ctx, c), c.Close())
				}
				r.write(entry{Received: time.Now(), Source: "lost", Error: err.Error()})
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	follow(d, ServiceCIB, r.cib)
	follow(d, ServiceFencer, r.fencer)
	follow(corosync.NewDialer(), "quorum", r.quorum)
	wg.Go(func() { r.journal(ctx) })
	wg.Wait()
	return ctx.Err()
}

// cib writes the whole CIB, and then each event of the CIB manager.
func (r *recorder) cib(ctx context.Context, c *qb.Conn) error {
	cib, err := OpenCIB(ctx, c)
	if err != nil {
		return err
	}
	s, err := cib.Follow(ctx)
	if err != nil {
		return err
	}
	xml, err := formatXML(s.CIB)
	if err != nil {
		return err
	}
	r.write(entry{Received: s.Asked, Source: "snapshot", XML: string(xml)})
	return r.events(ctx, c, "cib", nil)
}

// fencer writes each event of the fencer, and after it the fencing history.
func (r *recorder) fencer(ctx context.Context, c *qb.Conn) error {
	f, err := OpenFencer(ctx, c)
	if err != nil {
		return err
	}
	return r.events(ctx, c, "fencer", func() error {
		answer, err := f.request(ctx, historyRequest(1))
		if err != nil {
			return err
		}
		xml, err := formatXML(answer)
		r.write(entry{Received: time.Now(), Source: "history", XML: string(xml)})
		return err
	})
}

// events writes each event of a daemon, and then calls after.
func (r *recorder) events(ctx context.Context, c *qb.Conn, source string, after func() error) error {
	for {
		e, err := c.Event(ctx)
		if err != nil {
			return err
		}
		_, xml, err := Decode(e.Data)
		if err != nil {
			return err
		}
		r.write(entry{Received: e.Received, Source: source, XML: string(xml)})
		if after != nil {
			if err := after(); err != nil {
				return err
			}
		}
	}
}

// quorum writes each event of Corosync's service quorum.
func (r *recorder) quorum(ctx context.Context, c *qb.Conn) error {
	if _, err := corosync.FollowQuorum(ctx, c); err != nil {
		return err
	}
	for {
		e, err := c.Event(ctx)
		if err != nil {
			return err
		}
		r.write(entry{Received: e.Received, Source: "quorum", Message: e.Data})
	}
}

// journal writes the new log messages of Pacemaker, Corosync and mariadbd until ctx ends.
func (r *recorder) journal(ctx context.Context) {
	cmd := exec.CommandContext(ctx, "journalctl", "--follow", "--lines=0", "--output=json",
		"--unit=pacemaker", "--unit=corosync", "--unit=mariadb",
		"--output-fields=MESSAGE,MESSAGE_ID,PRIORITY,SYSLOG_IDENTIFIER,_PID,_SYSTEMD_UNIT,_SOURCE_REALTIME_TIMESTAMP,_HOSTNAME")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		r.write(entry{Received: time.Now(), Source: "lost", Error: err.Error()})
		return
	}
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		r.write(entry{Received: time.Now(), Source: "journal", Journal: append(json.RawMessage(nil), lines.Bytes()...)})
	}
	_ = cmd.Wait() // ends with ctx
}
