package system

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/service"
	"holdfast/agents/internal/address"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
	"holdfast/ocf"
)

// DefaultConfig is the option file that the server reads by itself.
const DefaultConfig = "/etc/mysql/my.cnf"

// Settings are the parameters of one call, parsed. If a parameter is invalid, its default replaces
// it, so that stop and monitor still work.
type Settings struct {
	Resource string          // the resource's id, without the ":N" of a clone instance
	Name     string          // this node's name in Pacemaker; "" until FindName
	Names    address.Names   // the nodes of wsrep_cluster_address; each reading of the status updates them
	Hosts    address.HostMap // cluster_host_map

	Address    string
	Binary     string
	Client     string // "": not given
	OptionFile string
	Datadir    string
	User       string
	Group      string
	LogFile    string // "": the log_error of the server's configuration
	PIDFile    string
	Socket     string
	Extra      []string // additional_parameters
	// StatusFile is the server's wsrep_status_file.
	StatusFile string
	// RedoLogDir is the directory of InnoDB's redo log.
	RedoLogDir string
	// OtherData are the directories outside of datadir that also have files of InnoDB or Aria.
	OtherData []string
	// BinaryLog is the path of the server's binary logs, without their numbers; "" if there are none, or
	// if they are in datadir.
	BinaryLog string
	TempDirs  []string
	SSTMethod string

	CheckUser     string
	CheckPassword string
	EmptyPassword bool

	TwoNode  bool
	Creation bool // enable_creation

	Limits                fitness.Limits
	IsPauseKnown          bool // otherwise Limits lacks the tolerated pause, which then follows from Corosync
	OverwriteInconsistent bool
}

// newSettings converts the parameters of a request.
func newSettings(req *ocf.Request) Settings {
	p := req.Params
	s := Settings{
		Resource:   req.Resource(),
		Name:       nodeName(req.Meta),
		Address:    p.String("wsrep_cluster_address"),
		Binary:     serverBinary(p.String("binary")),
		OptionFile: p.String("config"), Datadir: p.String("datadir"), RedoLogDir: p.String("datadir"),
		User: p.String("user"), Group: p.String("group"),
		PIDFile: p.String("pid"), Socket: p.String("socket"), StatusFile: wsrep.DefaultStatusFile,
		CheckUser: p.String("check_user"), CheckPassword: p.String("check_passwd"),
		EmptyPassword: p.Bool("check_passwd_use_empty"),
		TwoNode:       p.Bool("two_node_mode"),
		Creation:      p.Bool("enable_creation"),
		Limits: fitness.Limits{
			RestartAfter:   time.Duration(p.Int("restart_after")) * time.Second,
			ToleratedPause: time.Duration(p.Int("tolerated_pause")) * time.Second,
			Release:        p.Bool("release_slow_node"), MaxBacklog: int64(p.Int("max_backlog")) << 20,
		},
		OverwriteInconsistent: p.Bool("overwrite_inconsistent"),
	}
	s.IsPauseKnown = p.String("tolerated_pause") != ""
	s.LogFile, _ = p.Configured("log")
	s.Client, _ = p.Configured("client_binary")
	// The ocf package has replaced invalid values by their defaults, so these calls cannot fail.
	s.Hosts, _ = address.ParseHostMap(p.String("cluster_host_map"))
	s.Extra, _ = options.SplitWords(p.String("additional_parameters"))
	if galera, err := address.Parse(s.Address); err == nil {
		s.Names = address.Names{Hosts: galera, Nodes: s.Hosts.PacemakerNames(galera)}
	}
	return s
}

// nodeName returns the node that owns the attributes, or "" if Pacemaker did not pass it. For a
// container of a bundle this can be the physical host (ocf_attribute_target of resource-agents).
func nodeName(m ocf.Meta) string {
	if m.Get("container_attribute_target") == "host" && m.Get("physical_host") != "" {
		return m.Get("physical_host")
	}
	return m.OnNode()
}

// serverBinary returns path, or the default program if path names a wrapper such as mysqld_safe.
// The agent runs the program itself, to read the configuration and the position of the data.
func serverBinary(path string) string {
	wrappers := []string{"mysqld_safe", "mariadbd-safe", "safe_mysqld"}
	if slices.Contains(wrappers, filepath.Base(path)) {
		return mariadb.DefaultBinary
	}
	return path
}

// ServerOptions returns the options that the resource adds to the start of the server.
func (s *Settings) ServerOptions() service.Options {
	o := service.Options{
		Binary: s.Binary, User: s.User, Group: s.Group,
		Address: s.Address, StatusFile: s.StatusFile, Args: s.Extra, Log: s.LogFile,
		IgnoredDirectories: []string{files.AsideDirectory(s.SSTMethod)},
	}
	if s.OptionFile != DefaultConfig {
		o.Config = s.OptionFile
	}
	if program, err := os.Executable(); err == nil {
		o.BeforeStop = []string{"/usr/bin/env", "OCF_RESOURCE_INSTANCE=" + s.Resource, program, MoveFloatingIPsAction}
	}
	return o
}

// WrittenDirectories returns the directories to which the server writes.
func (s *Settings) WrittenDirectories() []monitor.Directory {
	paths := mariadb.Config{Datadir: s.Datadir, BinaryLog: s.BinaryLog, OtherData: s.OtherData, TempDirs: s.TempDirs}
	return monitor.WrittenDirectories(paths)
}

// Aside returns where the data are, for the copy with an ID.
func (s *Settings) Aside(id string) files.Aside {
	return files.Aside{ID: id, Method: s.SSTMethod, BinaryLog: s.BinaryLog, OtherData: s.OtherData}
}

// applyConfig copies paths and accounts from the server's configuration into the settings, and
// reports whether any changed. given returns the value that the operator set for a parameter; a
// value that contradicts the configuration is an error.
func (s *Settings) applyConfig(c mariadb.Config, given func(name string) (string, bool)) (changed bool, err error) {
	statusFile := cmp.Or(c.StatusFile, wsrep.DefaultStatusFile)
	changed = s.StatusFile != statusFile || s.RedoLogDir != c.RedoLogDir
	s.StatusFile, s.RedoLogDir, s.BinaryLog, s.OtherData = statusFile, c.RedoLogDir, c.BinaryLog, c.OtherData
	s.TempDirs, s.SSTMethod = c.TempDirs, c.SSTMethod
	for _, p := range []struct {
		name, option string
		setting      *string
		value        string
	}{
		{"datadir", "datadir", &s.Datadir, c.Datadir},
		{"socket", "socket", &s.Socket, c.Socket},
		{"pid", "pid_file", &s.PIDFile, c.PIDFile},
		{"log", "log_error", &s.LogFile, c.LogError},
		{"user", "User=", &s.User, c.User},
		{"group", "Group=", &s.Group, c.Group},
	} {
		if want, ok := given(p.name); ok && want != "" && !sameValue(want, p.value) {
			if err == nil {
				err = mismatchError(p.name, want, p.option, p.value)
			}
			continue
		}
		if p.value == "" && p.name != "log" {
			continue // without User= the unit starts the server as root, which then changes its user
		}
		changed = changed || *p.setting != p.value
		*p.setting = p.value
	}
	return changed, err
}

// sameValue reports whether two paths or names are equal. It ignores a slash at the end, and treats
// /var/run as /run.
func sameValue(a, b string) bool {
	clean := func(s string) string { return strings.TrimPrefix(strings.TrimSuffix(s, "/"), "/var") }
	return clean(a) == clean(b)
}

// mismatchError returns the error for a parameter whose value given differs from actual, the value
// that the server uses. An option of mariadb.service ends with "="; others are in the server's
// configuration, where actual is "" if the option is not set.
func mismatchError(parameter, given, option, actual string) error {
	if isUnitOption := strings.HasSuffix(option, "="); isUnitOption {
		return fmt.Errorf("%s=%s, but mariadb.service has %s%s; change the unit with: systemctl edit mariadb",
			parameter, given, option, actual)
	}
	if actual == "" {
		return fmt.Errorf("%s=%s, but the server's configuration sets no %s; set %s=%s there",
			parameter, given, option, option, given)
	}
	return fmt.Errorf("%s=%s, but the server's configuration has %s=%s; make them the same",
		parameter, given, option, actual)
}
