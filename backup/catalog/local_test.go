package catalog

import (
	"slices"
	"strings"
	"testing"
)

// TestLocalChangesAreKept: later archives repeat the transactions of an earlier one, but not its local changes.
func TestLocalChangesAreKept(t *testing.T) {
	t.Parallel()
	c := store(t, "1db1:0-100 2full 2.1db1:0-210 2.2db1:0-220 2.3db1:0-230 2.4db1:0-240 3db1:0-300")
	for i, tables := range []string{"shop.old", "shop.a, shop.b", "shop.a, shop.b", "shop.c"} {
		l := c.Logs[i]
		l.Local = LocalChanges{Tables: tables, First: l.Time.Local(), Last: l.Time.Local()}
		c.Logs[i].Local = Read([]Snapshot{{Time: l.Time, Tags: l.Tags()}}, day(9)).Logs[0].Local
		if got := c.Logs[i].Local; got.Tables != tables || got.Last.Unix() != l.Time.Unix() || got.First != got.Last {
			t.Errorf("read %+v, want %+v", got, l.Local)
		}
	}
	want := []string{c.Logs[0].Snapshot, c.Logs[2].Snapshot, c.Logs[4].Snapshot}
	if got := c.Expired(daily(), day(9)); !slices.Equal(got, want) {
		t.Errorf("expired %v, want %v", got, want)
	}
}

// TestPartialList: the unreadable snapshot may be the base of the backups that look useless.
func TestPartialList(t *testing.T) {
	t.Parallel()
	c := store(t, "1full 20full 40full 41inc/missing 42full 42db1:0-4200")
	if len(c.Expired(daily(), day(60))) == 0 {
		t.Fatal("nothing expires in the whole list")
	}
	c.Unreadable = []string{"restic cannot read the file snapshots/ab"}
	if got := c.Expired(daily(), day(60)); got != nil {
		t.Errorf("expired %v", got)
	}
	if got := c.Status(daily(), day(42)).Alarms; len(got) != 1 || !strings.Contains(got[0], "snapshots/ab") {
		t.Errorf("the alarms are %q", got)
	}
}
