package convert

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkerServesOneRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Worker{Node: "db3"}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // so that no job starts a client
		send := func(run, asker string, serial int, o operation, want string) {
			t.Helper()
			text, err := json.Marshal(request{Run: run, Asker: asker, Serial: serial, Jobs: map[string]job{"db3": {Operation: o}}})
			if got := string(w.Answer(ctx, questionPrefix+string(text))); err != nil || !strings.Contains(got, want) {
				t.Errorf("%s of the run %s: %s, %v; want %s", o, run, got, err, want)
			}
		}
		const started, busy, lost = "canceled", `"busy_with":"db1"`, "lost the contact"
		send("a", "db1", 1, freeze, lost)
		send("a", "db1", 2, begin, started)
		send("b", "db2", 1, begin, busy)
		send("b", "db2", 2, end, `"outcome":{}`)
		send("b", "db2", 3, begin, busy)
		send("c", "db1", 1, begin, started) // after a kill
		send("a", "db1", 3, replace, lost)
		time.Sleep(leaseTime + time.Second)
		send("c", "db1", 2, replace, lost)
		send("b", "db2", 4, begin, started)
		send("b", "db2", 5, end, `"outcome":{}`)
		send("d", "db1", 1, begin, started)
	})
}
