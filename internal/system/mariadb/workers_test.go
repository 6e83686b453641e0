package mariadb

import (
	"maps"
	"slices"
	"testing"
)

func TestFindWorkers(t *testing.T) {
	// The appliers are those of a deadlock on MariaDB 10.11.
	rows := map[string]string{
		"118": "1789|616|0|1|1|0|0|0|Filling schema table|SELECT CAST(id AS CHAR)",
		"10":  "1780|609|0|0|0|0|992|0||",
		"6":   "1775|419|1|0|0|1|23361|0|Committing alter table to storage engine|OPTIMIZE TABLE a",
		"2":   "736|418|1|0|0|1|23363|0|Waiting for certification|",
		"20":  "1790|500|0|1|0|0|9000|0|Waiting for table metadata lock|UPDATE a SET id = 1",
		"22":  "1792|300|0|1|0|0|90000|0|Sending data|SELECT /*!40001 SQL_NO_CACHE */ * FROM b",
		"21":  "1791|600|0|1|0|0|900|0|Commit|COMMIT",
	}
	const waits = "1775|419|1|0|0|1|23361|0|Waiting for table metadata lock|ALTER TABLE a FORCE"
	for name, x := range map[string]struct {
		row, lock                     string
		isDeadlock, want, wantsWorker bool
	}{
		"an applier has the lock":            {lock: "6 2", wantsWorker: true},
		"a commit in Galera's order has it":  {lock: "6 21", wantsWorker: true},
		"a client waits for a client":        {lock: "20 10"},
		"an idle client has the lock":        {lock: "6 10", want: true},
		"a prepared transaction has it":      {lock: "6 0", want: true},
		"a metadata lock":                    {row: waits, want: true},
		"the metadata lock of a later write": {row: waits, isDeadlock: true, wantsWorker: true},
	} {
		rows := maps.Clone(rows)
		if x.row != "" {
			rows["6"] = x.row
		}
		if w := findWorkers(rows, map[string]string{x.lock: ""}, 0, x.isDeadlock); w.WaitsForClient != x.want || w.WaitsForWorker != x.wantsWorker || w.LastQuery != 616 {
			t.Errorf("%s: %+v", name, w)
		}
	}
	w := findWorkers(rows, nil, 550, false)
	if !slices.Equal(slices.Sorted(slices.Values(w.Threads)), []int{736, 1775, 1790}) || len(w.Others) != 4 || w.readers != 1 {
		t.Errorf("after the first call: %+v", w)
	}
}

func TestHasLoggedDeadlock(t *testing.T) {
	for _, tab := range []string{`\t`, "\t"} { // older servers do not escape their messages
		message := func(waiter, holder string) []byte {
			return []byte(`"msg": "WSREP: MDL BF-BF conflict\nschema.name:  dl.c\nrequest: (6 ` + tab + `seqno ` + waiter +
				` \twsrep (toi, exec, committed, BF1) cmd 0 45 \tOPTIMIZE TABLE a)\ngranted: (2 ` + tab + `seqno ` + holder + ` \twsrep (high priority`)
		}
		if !hasLoggedDeadlock(message("279", "280"), 278) || hasLoggedDeadlock(message("279", "280"), 279) || hasLoggedDeadlock(message("280", "279"), 278) {
			t.Errorf("with %q, not exactly an open wait for a later write-set counts", tab)
		}
	}
}
