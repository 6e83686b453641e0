//go:build lab

package cluster

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

const applications = "testdata/applications/"

// createOwner creates a database, and an account of the same name that has no other privilege.
func (f *fixture) createOwner(t *testing.T, name string) {
	t.Helper()
	f.runSQL(t, "db1", fmt.Sprintf("CREATE OR REPLACE DATABASE %s; CREATE OR REPLACE USER %[1]s IDENTIFIED BY '%s'; GRANT ALL ON %[1]s.* TO %[1]s", name, chaosPassword))
}

// runApplication runs a script outside the nodes, with the floating IP and an account of createOwner.
func (f *fixture) runApplication(t *testing.T, python, script, owner, argument string) string {
	t.Helper()
	cmd := f.Client(t.Context(), python, "-B", applications+script, lab.FloatingIP, owner, chaosPassword, argument)
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", script, argument, err, out, &log)
	}
	return strings.TrimSpace(string(out))
}

// checkEqualDumps compares the definitions and the rows of a database on all nodes, and returns the dump.
func (f *fixture) checkEqualDumps(t *testing.T, database string) (dump string) {
	t.Helper()
	f.runEverywhere(t, "SELECT 1")
	for _, node := range lab.NodeNames() {
		// Each node has its own next value of AUTO_INCREMENT.
		own := f.run(t, node, "bash", "-eo", "pipefail", "-c", `mariadb-dump --single-transaction --routines --compact "$0" | sed -E 's/ AUTO_INCREMENT=[0-9]+//'`, database)
		if dump != "" && own != dump {
			t.Errorf("%s differs on %s from the node before", database, node)
		}
		dump = own
	}
	return dump
}

// failOver cuts the power of the holder, and returns it when another node serves.
func (f *fixture) failOver(t *testing.T) (lost string) {
	t.Helper()
	holder, others := f.holder(t)
	f.powerOff(t, holder)
	f.waitStatus(t, others[0], "the floating IP on another node", func(s clusterStatus) bool {
		return len(s.Running("vip")) == 1 && s.Running("vip")[0] != holder
	})
	f.waitService(t, others[0], "after the power cut")
	return holder
}

func testApplications(t *testing.T, f *fixture) {
	if out, err := exec.CommandContext(t.Context(), "make", "-C", "../..", "mlflow").CombinedOutput(); err != nil {
		t.Fatalf("make mlflow: %v\n%s", err, out)
	}
	f.createOwner(t, "django")
	f.createOwner(t, "mlflow")
	django := func(action string) string {
		return f.runApplication(t, "/usr/bin/python3", "django_site.py", "django", action)
	}
	use := func(wantDjango, wantMLflow string) {
		if got := django("use"); got != wantDjango {
			t.Errorf("Django has %q, want %q", got, wantDjango)
		}
		if got := f.runApplication(t, "../../build/mlflow/bin/python", "mlflow_store.py", "mlflow", t.TempDir()); got != wantMLflow {
			t.Errorf("MLflow has %q, want %q", got, wantMLflow)
		}
	}
	django("install")
	use("1, 2020-07-02, user0 1", "1 runs, 1 models")
	f.runSQL(t, "db1", `INSERT INTO mlflow.secrets (secret_id, secret_name, encrypted_value, wrapped_dek, kek_version, masked_value, created_at, last_updated_at)
		VALUES ('1', 'a', '', '', 1, '', 0, 0)`)

	lost := f.failOver(t)
	use("2, 2020-07-02, user0 1, user1 2", "2 runs, 2 models")
	f.checkError(t, otherNode(lost), "immutable", "mariadb", "-h", lab.FloatingIP, "-umlflow", "-p"+chaosPassword, "-e", "UPDATE mlflow.secrets SET secret_name = 'b'")
	f.powerOn(t, lost)
	f.waitHealthy(t, otherNode(lost))
	f.waitSynced(t)
	checkMatches(t, f.checkEqualDumps(t, "django"), "django_migrations", "TRIGGER audit_user", "FUNCTION `describe_user`", "user1 2")
	checkMatches(t, f.checkEqualDumps(t, "mlflow"), "alembic_version", "TRIGGER prevent_secrets_aad_mutation")
	checkMatches(t, f.runCheck(t.Context(), "db1"), "ok +data", "ok +writes")
	f.runSQL(t, "db1", "DROP DATABASE django; DROP DATABASE mlflow; DROP USER django, mlflow")
}
