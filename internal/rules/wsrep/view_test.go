package wsrep

import (
	"errors"
	"reflect"
	"testing"

	"holdfast/internal/rules/bootstrap"
)

const (
	history = "5694331b-fa37-11f1-8568-829216aea80c"
	uuid1   = "5692cea3-fa37-11f1-8a50-2af46730c477"
	uuid2   = "697df93e-fa37-11f1-b2aa-66663fcdbdab"
	uuid3   = "7a0e1d52-fa37-11f1-9c11-0b5ad2f4c0de"
	// rows come from MariaDB 10.11.19 and garbd 26.4.23.
	rows = history + "\t2\t" + uuid1 + "\tdb1\t10.0.0.1:3306\n" + history + "\t2\t" + uuid2 + "\tarbitrator-db2\t\n"
)

func TestParseView(t *testing.T) {
	got, err := ParseView(rows)
	want := View{Cluster: history, Seqno: 2, Members: []Member{{uuid1, "db1", "10.0.0.1:3306"}, {uuid2, "arbitrator-db2", ""}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%+v, %v; want %+v", got, err, want)
	}
	if got.Members[0].IsArbitrator() || !got.Members[1].IsArbitrator() {
		t.Error("only arbitrator-db2 must count as an arbitrator")
	}
	if (Member{Name: "db3"}).IsArbitrator() || (Member{UUID: uuid3}).IsArbitrator() {
		t.Error("a server without an address counts as an arbitrator")
	}
	if _, err := ParseView(""); !errors.Is(err, ErrNoView) {
		t.Errorf("no rows: %v", err)
	}
	for _, text := range []string{"x", history + "\t2\t" + uuid1 + "\tdb1\n", history + "\tx\t" + uuid1 + "\tdb1\t\n"} {
		if v, err := ParseView(text); err == nil {
			t.Errorf("%q is read as %+v", text, v)
		}
	}
}

func TestCurrentView(t *testing.T) {
	db1, db2, db3 := Member{uuid1, "db1", "a"}, Member{uuid2, "db2", "b"}, Member{uuid3, "db3", "c"}
	stored := func(members ...Member) View { return View{Cluster: history, Seqno: 10, Members: members} }
	later := func(members ...Member) View { return View{Cluster: history, Seqno: 51, Members: members} }
	for name, c := range map[string]struct {
		stored View
		file   []string
		want   View
	}{
		"an orderly stop":                  {stored(db1, db2, db3), nil, stored(db1, db2, db3)},
		"a crash":                          {stored(db1, db2, db3), []string{uuid3, uuid1, uuid2}, stored(db1, db2, db3)},
		"a crash while a server joined":    {stored(db1, db2), []string{uuid1, uuid2, uuid3}, later(db1, db2, Member{UUID: uuid3})},
		"a crash while a server left":      {stored(db1, db2, db3), []string{uuid1, uuid2}, later(db1, db2, db3)},
		"a crash in the first view":        {View{}, []string{uuid1}, later(Member{UUID: uuid1})},
		"never a member of a primary view": {View{}, nil, View{}},
		"a crash while db3 replaced db2":   {stored(db1, db2), []string{uuid1, uuid3}, later(db1, db2, Member{UUID: uuid3})},
	} {
		got := CurrentView(c.stored, Gvwstate{OwnUUID: uuid1, Members: c.file}, bootstrap.Position{UUID: history, Seqno: 50})
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
