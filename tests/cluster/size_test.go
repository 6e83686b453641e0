//go:build lab

package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

// sizeTimeout is the time for a step with a large database to reach a state.
const sizeTimeout = 30 * time.Minute

// sizeRun is a cluster with a large database.
type sizeRun struct {
	*fixture
	megabytes int // of the tables; also their number
}

// sizeStep is a row in the table of the run. It leaves a healthy cluster, so it can be repeated.
type sizeStep struct {
	name, text string
	// measure returns the cells of the row: the result, usually a duration, and the longest interruption of a client.
	measure func(sizeRun, *testing.T) sizeFigures
}

// sizeFigures are the result of a sizeStep.
type sizeFigures struct{ Result, Interruption string }

// sizeSteps returns the steps in their order. The restores need the backup.
func sizeSteps() []sizeStep {
	return []sizeStep{
		{"status", "`holdfast-cluster status`", sizeRun.measureStatus},
		{"check", "`holdfast-cluster check`", sizeRun.measureCheck},
		{"sst", "a node without data joins", sizeRun.measureSST},
		{"sst-debian", "the same with Debian's options for the transfer", sizeRun.measureDebianSST},
		{"crash", "the server of the holder is killed, recovers and rejoins", sizeRun.measureCrash},
		{"power-cut", "the holder loses power, boots, recovers and rejoins", sizeRun.measurePowerCut},
		{"all-power-cut", "all nodes lose power, and return", sizeRun.measurePowerCutOfAll},
		{"sysbench", "read-write transactions on two large tables", sizeRun.measureSysbench},
		{"backup", "a full backup, with its proof", sizeRun.measureBackup},
		{"restore-table", "a large table is restored", sizeRun.measureTableRestore},
		{"restore-cluster", "the cluster is restored, and the other nodes join", sizeRun.measureClusterRestore},
	}
}

// testSize runs sizeSteps on a database of MEGABYTES, by default 5000, with one table for each megabyte. It needs
// nine times that room, and 12 GB of memory. STEPS has the names of the steps to run. With LAB, the lab in that directory is started if
// necessary and keeps running, and the table also has the figures of earlier runs on it.
func testSize(t *testing.T) {
	megabytes, err := strconv.Atoi(cmp.Or(os.Getenv("MEGABYTES"), "5000"))
	if err != nil || megabytes < 100 {
		t.Fatalf("MEGABYTES=%s is not a number of 100 or more", os.Getenv("MEGABYTES"))
	}
	steps := selectSizeSteps(t, strings.Fields(os.Getenv("STEPS")))
	r := sizeRun{newFixture(t), megabytes}
	r.timeout = sizeTimeout
	r.openLab(t)
	r.load(t)

	file, figures := filepath.Join(r.State(), "logs", "size.json"), map[string]sizeFigures{}
	if text, err := os.ReadFile(file); !errors.Is(err, fs.ErrNotExist) {
		must(t, cmp.Or(err, json.Unmarshal(text, &figures)))
	}
	for _, step := range steps {
		passed := t.Run(step.name, func(t *testing.T) {
			r.waitCalm(t, vip)
			result := step.measure(r, t)
			t.Logf("%s: %+v", step.name, result)
			r.run(t, "db1", "pcs", "resource", "cleanup")
			if !t.Failed() {
				figures[step.name] = result
				must(t, testbed.WriteJSON(file, figures))
			}
		})
		if !passed {
			return
		}
	}
	table := r.describe(t) + "\n\n" + formatSizeTable(figures) + "\n" + r.measuredWith(t) + "\n"
	fmt.Print("\n" + table + "\n")
	publish(t, "size", "test-all ONLY=size", table)
}

// selectSizeSteps returns the steps with these names; without names, all.
func selectSizeSteps(t *testing.T, names []string) []sizeStep {
	t.Helper()
	all := sizeSteps()
	if len(names) == 0 {
		return all
	}
	var known []string
	for _, step := range all {
		known = append(known, step.name)
	}
	var selected []sizeStep
	for _, name := range names {
		i := slices.Index(known, name)
		if i < 0 {
			t.Fatalf("STEPS names %s, but the steps are: %s", name, strings.Join(known, " "))
		}
		selected = append(selected, all[i])
	}
	return selected
}

// openLab starts a lab with large disks and a new cluster, unless the lab of LAB is running.
func (r sizeRun) openLab(t *testing.T) {
	t.Helper()
	kept := os.Getenv("LAB")
	r.options.State, r.options.DieWithParent = cmp.Or(kept, labDirectory(t)), kept == ""
	// A restore of the cluster keeps the old data on the disk.
	r.options.DiskSize, r.options.Memory = 3<<30+int64(r.megabytes)*2.6e6, 4<<30
	r.options.Debs = append(r.options.Debs, r.findPackage(t, "holdfast-crmbridge"))
	var err error
	if r.Lab, err = lab.Open(r.options.State); err == nil && kept != "" {
		must(t, r.restorePower(t.Context())) // a step may have been interrupted
		r.undoAllChanges(t)
		return
	}
	must(t, r.startNodes(t.Context()))
	if kept == "" {
		r.endWithTest(t)
	}
	for _, node := range lab.NodeNames() {
		r.installBackup(t, node)
	}
	must(t, r.createCluster(t.Context(), testWriter{t}))
}

// describe returns a sentence with the sizes of the data and of the servers.
func (r sizeRun) describe(t *testing.T) string {
	t.Helper()
	bytes := findFigure(t, `^(\d+)`, r.run(t, "db1", "du", "--summarize", "--bytes", "/var/lib/mysql/"+sizeDatabase))
	sizes := strings.Fields(r.runSQL(t, "db1", "SELECT @@innodb_buffer_pool_size >> 20, @@innodb_log_file_size >> 20"))
	return fmt.Sprintf("The database has %.1f GB in %d tables. Each server has a buffer pool of %s MiB, a redo log of %s MiB, and binary logs.",
		bytes/1e9, r.megabytes, sizes[0], sizes[1])
}

// formatSizeTable returns the table for the manual, with the steps that have figures.
func formatSizeTable(figures map[string]sizeFigures) string {
	var table strings.Builder
	table.WriteString("| step | what happens | result | longest interruption |\n|---|---|---|---|\n")
	for _, step := range sizeSteps() {
		if f, ok := figures[step.name]; ok {
			fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", step.name, step.text, f.Result, f.Interruption)
		}
	}
	return table.String()
}
