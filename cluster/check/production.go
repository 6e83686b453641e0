package check

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/mariadb/options"
)

// applyOptions is the remedy for a server that runs with other options than prepare writes.
const applyOptions = "run holdfast-cluster prepare on every node, and then on one: holdfast-cluster restart --all"

// lacks adds a problem of the running server. It is only a warning if the operator has chosen it with one of some options.
func (c *checker) lacks(problem string, names ...string) {
	const chosen = "%s; unless you want this, remove %s from %s, and " + applyOptions
	arguments := options.ParseDefaults(strings.Join(c.o.ServerArguments(), "\n"), "")
	for _, name := range names {
		if arguments.Has(name) {
			c.warnf(chosen, problem, name, "the arguments in "+state.MariaDB)
			return
		} else if c.o.OperatorOptions().Has(name) {
			c.warnf(chosen, problem, name, c.o.FileWith(name))
			return
		}
	}
	c.wrongf("%s; %s", problem, applyOptions)
}

// runningNumber returns a variable of the running server; ON is 1. If it cannot be read, that is added as a finding.
func (c *checker) runningNumber(name string) (int64, bool) {
	if !c.hasServer() {
		return 0, false
	}
	value, _ := c.runningValue(name) // "" is no number
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		c.unknownf("the server did not return %s; see holdfast-cluster status", name)
	}
	return n, err == nil
}

// checkSizes judges the running server, which keeps its sizes after an upgrade of Holdfast or a change of the machine.
func (c *checker) checkSizes() {
	bytes, ok := c.runningNumber(state.BufferPool)
	if !ok {
		return
	}
	pool, sizes, memory := int(bytes>>20), plan.Sizes(c.Settings, c.o), c.o.Capacity().Memory
	switch has := "the buffer pool has " + strconv.Itoa(pool) + " MB"; {
	case pool < sizes[state.BufferPool]/2:
		c.lacks(has+", but this machine suits "+strconv.Itoa(sizes[state.BufferPool])+" MB, so more reads wait for the disk", state.BufferPool)
	case memory > 0 && pool > memory*9/10:
		c.lacks(has+" of the "+strconv.Itoa(memory)+" MB of this machine, so the kernel can kill the server", state.BufferPool)
	}
	if size, _ := settings.Megabytes(c.CacheSize); size == 256 && sizes[state.GCache] >= 2*size {
		c.warnf("GCACHE_SIZE=256M is the value of an earlier example, but this machine suits %dM; "+
			"leave the setting empty on one node, and run there: holdfast-cluster migrate", sizes[state.GCache])
	}
	c.otherwise("the buffer pool has %d MB of the %d MB of this machine", pool, memory)
}

func (c *checker) checkBinaryLogs() {
	switch isOn, ok := c.runningNumber("log_bin"); {
	case !ok:
	case isOn == 0:
		c.lacks("the server writes no binary logs, so a restore loses the writes since the last backup, and no replica can follow", "skip_log_bin", "disable_log_bin")
	default:
		c.checkClearRows()
		c.otherwise("the server writes binary logs")
	}
}

// zoneQuery returns 1 if the server knows a time zone by its name.
const zoneQuery = "SELECT CONVERT_TZ('2020-07-01', 'UTC', 'Europe/Berlin') IS NOT NULL"

func (c *checker) checkTimeZones() {
	if !c.hasServer() {
		return
	}
	switch rows, err := c.o.Query(zoneQuery, queryTime); {
	case err != nil || len(rows) == 0:
		c.unknownf("the server did not convert a time; see holdfast-cluster status")
	case rows[0][0] != "1":
		c.warnf(`the server has no time zones, so CONVERT_TZ returns NULL, and Django finds no row by its date; see "Time zones" in handbook.md`)
	default:
		c.okf("the server has the time zones")
	}
}

// checkBackupFiles also runs before there is a cluster.
func (c *checker) checkBackupFiles() {
	files, conflict := plan.BackupFiles(c.Settings, c.o)
	if c.wrong(conflict); len(files) > 0 {
		c.wrongf("%s does not match the settings; run: holdfast-cluster prepare", files[0].Path)
	}
	if problem := plan.MissingStore(c.Settings, c.o); problem != "" { // only a warning, because the node may join an existing cluster
		c.warnf("%s", problem)
	}
	if plan.HasLeftBackupFile(c.Settings, c.o) {
		c.wrongf("BACKUP_STORE names no store, but the backups go on with %s; "+
			"on every node, delete that file to end them, or its first two lines to keep them", state.BackupSettingsFile)
	}
}

// checkBackups only warns of a cluster without a store, because its operator may make backups in another way.
func (c *checker) checkBackups() {
	reports := c.o.Reports(state.Configuration)
	status := state.NewestBackup(reports, c.Names())
	switch {
	case status == nil && c.Backup.Store != "":
		c.wrongf("there is no proven backup (tested by a restore); run: holdfast-cluster setup")
	case status == nil && c.o.Exists(state.BackupSettingsFile):
		c.wrongf("%s exists, but holdfast-backup has not run on any node; for the reason, run: holdfast-backup status", state.BackupSettingsFile)
	case status == nil && c.Backup.IsDeclined:
		c.okf("Holdfast makes no backups, because BACKUP_STORE is none")
	case status == nil:
		c.warnf("%s", verdict.NoBackups)
	default:
		for _, finding := range status.Findings(c.o.Now()) {
			c.wrongf("%s; see holdfast-backup status", finding)
		}
		const unread = "%s has not read a backup in the store, so it cannot take the backups over; for the reason, run there: holdfast-backup status"
		failing := c.reporting(func(r state.Report) bool { return r.Backup != nil && r.Backup.Newest == "" && len(r.Backup.Alarms) > 0 })
		switch nodes := c.reporting(func(r state.Report) bool { return r.Backup == nil || r.Backup.Newest == "" }); {
		case status.Newest == "":
		case failing != "":
			c.wrongf(unread, failing)
		case nodes != "": // a new node reads it within five minutes
			c.warnf(unread, nodes)
		}
		c.otherwise("the backup %s is proven", status.Newest)
	}
}

// checkMetrics only warns, because ALERT_COMMAND and status also alert.
func (c *checker) checkMetrics() {
	if nodes := c.reporting(func(r state.Report) bool { return r.LacksMetrics }); nodes != "" {
		c.warnf("there are no metrics on %s; install the package holdfast-crmbridge there, or see: systemctl status holdfast-crmbridge.socket holdfast-crmbridge", nodes)
	}
	c.otherwise("crmbridge serves metrics")
}

// reporting names the nodes for whose report a condition is true. Another finding names those without a report.
func (c *checker) reporting(condition func(state.Report) bool) string {
	return strings.Join(slices.DeleteFunc(c.Names(), func(node string) bool {
		r, hasAnswered := c.o.Reports(state.Configuration)[node]
		return !hasAnswered || !condition(r)
	}), " ")
}
