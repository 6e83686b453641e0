package mariadb

import "testing"

// The values come from a real server whose state transfer failed while it applied write-sets, and from one
// that was joining.
func TestIsDisconnected(t *testing.T) {
	left := map[string]string{"wsrep_cluster_status": "non-Primary", "wsrep_local_state": "1", "wsrep_local_state_comment": "Joining"}
	if !parseStatus(left).IsDisconnected() {
		t.Error("a server whose group communication is closed counts as a member")
	}
	left["wsrep_evs_state"] = "OPERATIONAL"
	if parseStatus(left).IsDisconnected() {
		t.Error("a server that is joining counts as disconnected")
	}
}

func TestCommonPort(t *testing.T) {
	for name, test := range map[string]struct{ own, members, want string }{
		"all the same":               {"3307", "db1:3307,db2:3307,db3:3307", "3307"},
		"all have the default":       {"3306", "db1:0,db2:0,db3:0", "3306"},
		"this server differs":        {"3307", "db1:0,db2:0,db3:3307", "3306"},
		"another server differs":     {"3306", "db1:0,db2:0,db3:3307", "3306"},
		"two servers, an arbitrator": {"3307", "db1:3306,,[fd00::72]:3307", "3306"},
		"translated addresses":       {"3306", "db1:13306,db2:13306,db3:13306", "3306"},
		"read from the status file":  {"", "", ""},
	} {
		if got := (Status{Port: test.own, Members: test.members}).CommonPort(); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}
