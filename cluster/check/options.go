package check

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
	"holdfast/internal/system/mariadb/options"
)

// queryTime is the timeout of a query that a working server answers at once.
const queryTime = 10 * time.Second

func (c *checker) checkPreparation() {
	switch wanted := plan.OptionFile(c.Settings, c.o, plan.EncryptionStep(c.Settings, c.o)); {
	case c.o.Unit(state.MariaDB).IsEnabled():
		c.wrongf("systemd starts mariadb.service at boot, but only Pacemaker may start the server; run: holdfast-cluster prepare")
	case !c.o.Exists(state.OptionFile):
		c.wrongf("%s does not exist; run: holdfast-cluster prepare", state.OptionFile)
	case strings.TrimSpace(c.o.Read(state.OptionFile)) != strings.TrimSpace(wanted):
		c.wrongf("%s does not match the settings; run: holdfast-cluster prepare", state.OptionFile)
	default:
		c.okf("the server is configured, and only Pacemaker starts the server")
	}
}

func (c *checker) checkOptionFiles() {
	if !c.o.HasProgram("mariadbd") { // another finding names the package
		return
	}
	c.checkModes()
	variables, err := c.o.Variables()
	if err != nil {
		c.wrong(err.Error())
		return
	}
	c.checkListening(variables)
	if name := variables["wsrep_node_name"]; cmp.Or(name, c.o.Node) != c.o.Node {
		c.wrongf("wsrep_node_name=%s in %s is not the name of this node, %s; remove the option from that file", name, c.o.FileWith("wsrep_node_name"), c.o.Node)
	}
	c.checkProviderOptions(options.ParseProvider(variables[state.Provider]))
	c.checkMounts(variables)
	c.checkParameters(variables)
	c.checkUnsafeOptions(variables)
	c.checkModeOption()
	c.wrong(plan.HiddenOptions(c.o)...)
	for _, message := range plan.OverriddenOptions(c.o, c.o.SharedOptions()) {
		c.warnf("%s", message)
	}
	c.wrong(plan.LacksRoomForLogs(c.o))
	c.checkOverriddenOptions()
	c.otherwise("the option files of the server are suitable for the cluster")
}

// forServer matches an option file that has a section for the server, or includes other files.
var forServer = regexp.MustCompile(`(?mi)^\s*(!include|\[\s*(mysqld|mariadbd?|server|client-server|galera|sst)(-[\d.]+)?\s*\])`)

// checkModes finds the option files that the server skips without a message, although root reads them.
func (c *checker) checkModes() {
	for _, p := range c.o.OptionFiles() {
		if text := c.o.Read(p); text != "" && !forServer.MatchString(text) { // such as a private file with the password of a client
			continue
		}
		file := c.o.Stat(p)
		isPublic := file.Mode&0o004 != 0 && c.o.Stat(path.Dir(file.Path)).Mode&0o005 == 0o005
		if file.Mode&0o002 != 0 {
			c.wrongf("the server ignores %s, because all users can write it (mode %o); run: chmod 0644 %[1]s", p, file.Mode.Perm())
		} else if !isPublic && c.o.IsRoot && !c.o.Output("runuser", "--user", "mysql", "--", "test", "-r", p).OK() {
			c.wrongf("the server ignores %s, because the user mysql cannot read it (mode %o); run: chgrp mysql %[1]s; chmod 0640 %[1]s; chmod 0755 %[3]s", p, file.Mode.Perm(), path.Dir(file.Path))
		}
	}
}

// checkListening has the rule of the agent, which does not start any other server. The agent does not have the floating
// IP, so only this check finds a server without IPv6 for an IPv6 address.
func (c *checker) checkListening(variables map[string]string) {
	addresses := cmp.Or(variables["bind_address"], "*")
	isWildcard := func(address string) bool {
		return address == "*" || address == "::" || address == "0.0.0.0" && !config.IsIPv6(c.Address)
	}
	if variables["skip_networking"] == "TRUE" {
		c.wrongf("skip_networking in %s blocks all clients; remove the option", c.o.FileWith("skip_networking"))
	} else if !slices.ContainsFunc(settings.List(addresses), isWildcard) {
		c.wrongf("bind_address=%s in %s can block the clients of the floating IP %s; set bind_address=* there", addresses, c.o.FileWith("bind_address"), c.Address)
	}
}

// checkProviderOptions allows a later file to set wsrep_provider_options, if it repeats all own options. gcs.fc_limit has
// no setting, so it may change that. The switches of TLS have their own check.
func (c *checker) checkProviderOptions(effective options.List) {
	var absent []string
	for _, own := range c.o.OwnProvider() {
		if value, found := effective.Lookup(own.Name); !found {
			absent = append(absent, own.Name)
		} else if value != own.Value && !slices.Contains([]string{"gcs.fc_limit", "socket.ssl", "socket.dynamic"}, own.Name) {
			c.wrongf("%s=%s in wsrep_provider_options of %s overrides the value %s of %s; run holdfast-cluster prepare, and then remove wsrep_provider_options from the other file. To change gcache.size or an evs timeout, set GCACHE_SIZE or SUSPECT_TIMEOUT in the settings",
				own.Name, value, c.o.FileWith(state.Provider), own.Value, state.OptionFileName)
		}
	}
	if len(absent) > 0 {
		c.wrongf("wsrep_provider_options in %s overrides that of %s, but lacks %s; run holdfast-cluster prepare, which copies all options to %[2]s, and then remove wsrep_provider_options from the other file",
			c.o.FileWith(state.Provider), state.OptionFileName, strings.Join(absent, " "))
	}
}

// checkMounts finds a volume that is not mounted. The server would create new data in the empty directory below it.
func (c *checker) checkMounts(variables map[string]string) {
	mounts := state.Submatches(`^(/.+)`, c.o.Output("findmnt", "--fstab", "--list", "--noheadings", "--output", "TARGET").Stdout)
	for _, name := range []string{"datadir", "innodb_data_home_dir", "innodb_log_group_home_dir"} {
		directory := c.o.Stat(variables[name]).Path
		for _, mount := range mounts {
			if path.IsAbs(variables[name]) && strings.HasPrefix(directory+"/", path.Clean(mount)+"/") && !c.o.Output("mountpoint", "-q", mount).OK() {
				c.wrongf("%s=%s is on %s, which is in /etc/fstab, but not mounted; run: mount %[3]s", name, directory, mount)
			}
		}
	}
}

// checkParameters compares the paths in the parameters of the resource with the option files.
func (c *checker) checkParameters(variables map[string]string) {
	for _, pair := range [][2]string{{"datadir", "datadir"}, {"socket", "socket"}, {"pid", "pid_file"}, {"log", "log_error"}} {
		given, value := c.cluster.ParametersOf(state.Galera)[pair[0]], variables[pair[1]]
		if given != "" && value != "" && c.o.Stat(given).Path != c.o.Stat(value).Path {
			c.wrongf("the resource galera has %s=%s, but the server has %s=%s; correct one of them, or remove the parameter with: pcs resource update galera %[1]s=", pair[0], given, pair[1], value)
		}
	}
}

// checkUnsafeOptions finds the options with which the next start of the server can lose writes, or return old data.
func (c *checker) checkUnsafeOptions(variables map[string]string) {
	for _, u := range c.unsafeVariables(variables) {
		c.wrongf("%s=%s %s; set %[1]s=%[4]s in %[5]s", u.name, variables[u.name], u.effect, u.safe, c.o.FileWith(u.name))
	}
	for _, name := range []string{"binlog_do_db", "binlog_ignore_db"} { // Galera obeys them, also without a binary log
		if value := c.o.Options().Get(name); value != "" {
			c.wrongf("%s=%s in %s keeps writes from being replicated; remove the option", name, value, c.o.FileWith(name))
		}
	}
}

// runningValue returns a variable of the running server. After SET GLOBAL, it can differ from the option files.
func (c *checker) runningValue(name string) (string, bool) {
	if !c.o.Unit(state.MariaDB).IsActive() {
		return "", false
	}
	rows, err := c.o.Query("SELECT @@GLOBAL."+name, queryTime)
	if err != nil || len(rows) == 0 {
		return "", false
	}
	return rows[0][0], true
}

// checkOverriddenOptions finds other values for the options without which a server does not join, or its data can differ.
func (c *checker) checkOverriddenOptions() {
	own, all := c.o.OwnOptions(), c.o.Options()
	for name := range strings.FieldsSeq("wsrep_on wsrep_provider wsrep_cluster_name wsrep_node_address binlog_format innodb_autoinc_lock_mode") {
		if own != nil && all.Get(name) != own.Get(name) {
			c.wrongf("%s=%s in %s overrides the value %s of %s, which the cluster needs; remove the option from %[3]s", name, all.Get(name), c.o.FileWith(name), own.Get(name), state.OptionFileName)
		}
	}
}

func (c *checker) checkPendingRestart() { c.wrong(PendingRestart(c.o)) }

// PendingRestart returns why the server of this node must be restarted, with the command, or "".
func PendingRestart(o *state.Observation) string {
	if file := o.ChangedOptionFile(); file != "" {
		return "the server's option files have changed since the server was started (" + file + "); run: holdfast-cluster restart --all"
	}
	return ""
}
