package config_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/cluster/config"
)

// readReleased parses a sample: the example that a released commit shipped, or an edit of it that this commit accepts.
// Never change the samples.
func readReleased(t *testing.T, file string) config.Settings {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/released", file))
	if err != nil {
		t.Fatal(err)
	}
	return mustParse(t, string(text))
}

func TestReleasedSettings(t *testing.T) {
	first := map[string]string{
		"CLUSTER_NAME": "holdfast", "NODES": "db1=192.168.205.71 db2=192.168.205.72 db3=192.168.205.73",
		"node db1": "192.168.205.71", "node db2": "192.168.205.72", "node db3": "192.168.205.73",
		"ADDRESS": "192.168.205.70", "ADDRESS_PREFIX": "24", "ADDRESS_INTERFACE": "",
		"HACLUSTER_PASSWORD": "", "HACLUSTER_PASSWORD_FILE": "",
		"FENCE_AGENT": "fence_redfish", "ALLOW_NO_FENCING": "no", "FENCE_MONITOR": "120",
		"FENCE_OPTIONS":     "ip=192.168.205.1 ipport=8443 username=power password=switch ssl_insecure=1",
		"FENCE_OPTIONS_db1": "systems_uri=/redfish/v1/Systems/db1",
		"FENCE_OPTIONS_db2": "systems_uri=/redfish/v1/Systems/db2",
		"FENCE_OPTIONS_db3": "systems_uri=/redfish/v1/Systems/db3",

		"TOKEN": "400", "CONSENSUS": "300", "JOIN": "50", "LINK_TIMEOUT": "600", "SUSPECT_TIMEOUT": "500",
		"GCACHE_SIZE": "256M", "SST_METHOD": "mariabackup",
		"DATABASE_MONITOR": "1", "ADDRESS_MONITOR": "1", "PROMOTE_TIMEOUT": "3600",
	}
	second := map[string]string{"READERS": "", "ENCRYPTION": "yes"}
	maps.Copy(second, first)
	third := maps.Clone(second)
	maps.Copy(third, map[string]string{
		"TOLERATED_PAUSE": "5", "EARLY_TAKEOVER": "yes", "TOKEN": "1000", "CONSENSUS": "5500", "LINK_TIMEOUT": "",
		"DRAIN_TIMEOUT": "500", "CATCH_UP_TIMEOUT": "500", "ALLOW_NON_INNODB": "no", "STOP_TIMEOUT": "120",
		"RESTART_AFTER": "300", "RELEASE_SLOW_NODE": "yes", "MAX_BACKLOG": "1G", "OVERWRITE_INCONSISTENT": "no",
	})
	fourth := maps.Clone(third)
	maps.Copy(fourth, map[string]string{
		"FENCE_OPTIONS": "ip=192.168.205.1 ipport=8443 username=power password=switch",
		"BACKUP_STORE":  "", "BACKUP_PASSWORD": "", "BACKUP_PASSWORD_FILE": "", "BACKUP_OPTIONS": "",
		"MEMORY": "", "GCACHE_SIZE": "", "REQUIRE_TLS": "no", "ALERT_COMMAND": "", "FRESH_READS": "yes",
	})
	for commit, want := range map[string]map[string]string{"c57256c": first, "81911b5d": second, "6fc590d1": third, "1cb452ee": fourth} {
		t.Run(commit, func(t *testing.T) {
			s := readReleased(t, commit+"/cluster.conf")
			got := map[string]string{}
			for _, key := range append(config.Dialect().Keys, "FENCE_OPTIONS_db1", "FENCE_OPTIONS_db2", "FENCE_OPTIONS_db3") {
				if s.IsSet(key) { // most values of the examples are also the defaults
					got[key] = s.Value(key)
				}
			}
			for _, n := range s.Nodes {
				got["node "+n.Name] = n.Address()
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("settings (-want +got):\n%s", diff)
			}
		})
	}
}

func TestReleasedPlannedMoves(t *testing.T) {
	for file, want := range map[string]struct {
		drain    string
		warnings int
	}{
		"c57256c/cluster.conf": {"500", 0}, "81911b5d/cluster.conf": {"500", 1},
		"6fc590d1/cluster.conf": {"500", 1}, "6fc590d1/hand-over.conf": {"0", 1}, "6fc590d1/without-lines.conf": {"500", 0},
	} {
		s := readReleased(t, file)
		if len(s.Warnings) != want.warnings || strings.Count(strings.Join(s.Warnings, "\n"), "HAND_OVER is ignored") != want.warnings {
			t.Errorf("%s has the warnings %q, want %d about HAND_OVER", file, s.Warnings, want.warnings)
		}
		// check compares the shared values, and an operator deletes the line on one node after another.
		shared := s.Shared()
		if _, isShared := shared["HAND_OVER"]; isShared || shared["DRAIN_TIMEOUT"] != want.drain || shared["FRESH_READS"] != "yes" {
			t.Errorf("%s has the values %v, want DRAIN_TIMEOUT=%s, FRESH_READS=yes and no HAND_OVER", file, shared, want.drain)
		}
	}
}
