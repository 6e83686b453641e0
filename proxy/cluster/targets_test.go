package cluster

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestTheDirectoryFollowsNamesAndMembers(t *testing.T) {
	d, now := newDirectory([]string{"db1:7", "db2:7"}), time.Unix(1000, 0)
	records := map[string][]string{"db1": {"192.0.2.1"}}
	d.lookUp = func(_ context.Context, host string) ([]string, error) {
		if records[host] == nil {
			return nil, errors.New("no such host")
		}
		return records[host], nil
	}
	expect := func(what, expected string) {
		t.Helper()
		var lookups sync.WaitGroup
		now = now.Add(resolveInterval)
		d.resolve(t.Context(), &lookups, slog.New(slog.DiscardHandler), now)
		lookups.Wait()
		var got []string
		for _, target := range d.list() {
			got = append(got, target.host+"="+target.address)
		}
		if slices.Sort(got); strings.Join(got, " ") != expected {
			t.Errorf("%s: got %q, expected %q", what, got, expected)
		}
	}
	expect("a name is unknown", "db1=192.0.2.1:7")
	writer := d.list()[0]
	d.noteMembers("192.0.2.1:3306,,AUTO,0.0.0.0:3306,[2001:db8::4]:0", writer, now)
	expect("members", "2001:db8::4=[2001:db8::4]:7 db1=192.0.2.1:7")
	records, now = map[string][]string{"db2": {"192.0.2.2"}}, now.Add(time.Hour)
	expect("a long outage, also of DNS", "2001:db8::4=[2001:db8::4]:7 db1=192.0.2.1:7 db2=192.0.2.2:7")
	if !slices.Contains(d.list(), writer) {
		t.Error("a target has lost its state")
	}
	records["db1"] = []string{"192.0.2.9"}
	d.noteMembers("192.0.2.2:3306", writer, now)
	expect("a removed node, and a new address", "db1=192.0.2.9:7 db2=192.0.2.2:7")
}
