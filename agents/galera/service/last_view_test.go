package service

import (
	"errors"
	"testing"

	"holdfast/internal/rules/wsrep"
)

// The logs come from mariadbd 10.11.19 with --bootstrap.
func TestLastViewError(t *testing.T) {
	failed := errors.New("the program failed")
	for name, c := range map[string]struct {
		log  string
		want string
	}{
		"never in a cluster": {"ERROR: 1146  Table 'mysql.wsrep_cluster' doesn't exist\n2026-12-20 13:36:42 0 [ERROR] Aborting\n",
			wsrep.ErrNoView.Error()},
		"never in a cluster, with lc_messages=de_DE": {"ERROR: 1146  Tabelle 'mysql.wsrep_cluster' existiert nicht\n2026-12-20 13:37:00 0 [ERROR] Aborting\n",
			wsrep.ErrNoView.Error()},
		"damaged data": {"2026-12-20 13:37:00 0 [ERROR] InnoDB: Header page consists of zero bytes\n",
			"read the last primary view: InnoDB: Header page consists of zero bytes: the program failed"},
		"no log": {"", "read the last primary view: the program failed"},
	} {
		if err := lastViewError(c.log, failed); err.Error() != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
