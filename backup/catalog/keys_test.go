package catalog

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A backup that needs the keys of the nodes is not proven, but it stays in the store, and a restore still finds it.
func TestKeysOnNodes(t *testing.T) {
	t.Parallel()
	const file, plugin = "/etc/mysql/keys", "the keys of the plugin hashicorp_key_management"
	for name, test := range map[string]struct {
		backup Backup
		alarm  string
		next   Action
	}{
		"file in the backup": {Backup{KeyFiles: file, HasKeys: true}, "", Wait},
		"file, from 0.3":     {Backup{KeyFiles: file}, "does not contain " + file, Full},
		"service, from 0.3":  {Backup{KeyFiles: plugin}, "does not contain " + plugin, Full},
		"service outside":    {Backup{KeyFiles: plugin, KeyService: OutsideService}, "", Wait},
		"service on a node":  {Backup{KeyFiles: plugin, KeyService: NodeService}, "a service on a node", Wait},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, now, policy := test.backup, day(1.1), daily()
			b.ID, b.Begun, policy.IsWithoutLogs = "b", day(1), true
			c := Read([]Snapshot{{ID: "1", Time: day(1), Tags: b.Tags()}, {ID: "2", Time: day(1), Tags: Proof{}.Tags("b")}}, now)
			isProven, s := test.alarm == "", c.Status(policy, now)
			if b = c.Backups[0]; b.IsProven() != isProven || strings.HasPrefix(b.State(), "proven") != isProven {
				t.Errorf("the backup is %s", b.State())
			}
			alarms := strings.Join(s.Alarms, "")
			if (s.Newest == "b") != isProven || (alarms == "") != isProven || !strings.Contains(alarms, test.alarm) {
				t.Errorf("the status is %+v", s)
			}
			if next := c.Next(Source{Node: "db1"}, policy, now); next.Action != test.next {
				t.Errorf("the next run: %+v", next)
			}
			if _, err := c.Choose(time.Time{}, GTID{}); err != nil || slices.Contains(c.Expired(policy, day(100)), "1") {
				t.Errorf("the backup has expired, or is not chosen: %v", err)
			}
		})
	}
}
