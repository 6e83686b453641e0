package shortfall

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/base/cli"
)

func TestLedger(t *testing.T) {
	t.Parallel()
	ofAll := Shortfall{Problem: "a log is missing", Remedy: "archive it"}
	ofOrders, ofOther := Shortfall{Problem: "orders differ", Tables: []string{"shop.orders"}}, Shortfall{Problem: "other", Tables: []string{"shop.other"}}
	for _, test := range []struct {
		name        string
		isAccepted  bool
		early, late []Shortfall
		status      int
		want        string // the output, and the error
	}{
		{"none", false, nil, nil, 0, "<nil>"},
		{"of another table", false, []Shortfall{ofOther}, nil, 0, "<nil>"},
		{"refused", false, []Shortfall{ofAll, ofOther, ofOrders}, nil, 1,
			"nothing is restored, because a log is missing; archive it. Also, orders differ. To restore in spite of this, add --accept-loss"},
		{"late", false, nil, []Shortfall{ofAll}, 3, "the data are restored, but a log is missing; archive it"},
		{"accepted", true, []Shortfall{ofOrders}, []Shortfall{ofAll}, 0, "WARNING: orders differ|WARNING: a log is missing; archive it|<nil>"},
	} {
		var out strings.Builder
		l := Ledger{IsAccepted: test.isAccepted, Covers: func(table string) bool { return table == "shop.orders" }}
		l.Printf = func(format string, args ...any) { fmt.Fprintf(&out, format+"|", args...) }
		err := l.Check(test.early...)
		if l.AddLate(test.late...); err == nil {
			err = l.Finish()
		}
		if got := out.String() + fmt.Sprint(err); got != test.want || cli.ExitStatus(err) != test.status || l.HasLoss() != test.isAccepted {
			t.Errorf("%s: status %d: %s", test.name, cli.ExitStatus(err), got)
		}
	}
}
