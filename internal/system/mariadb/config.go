package mariadb

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/system/mariadb/options"
)

// Config is the server's configuration, including defaults.
type Config struct {
	Datadir     string
	RedoLogDir  string   // of InnoDB: innodb_log_group_home_dir, or datadir
	OtherData   []string // directories outside of Datadir that also have files of InnoDB or Aria
	BinaryLog   string   // path of the binary logs, without their numbers; "": none, or in datadir
	TempDirs    []string // tmpdir
	Socket      string
	PIDFile     string
	LogError    string // "": the journal
	BindAddress string // "": all addresses

	NodeName        string
	ClusterName     string
	ProviderOptions string
	SSTMethod       string
	SSTDonor        string // wsrep_sst_donor; "": Galera chooses
	SSTAddress      string // wsrep_sst_receive_address
	StatusFile      string // wsrep_status_file; "": none
	Appliers        int    // wsrep_slave_threads

	WsrepOff       bool // wsrep_on=OFF
	SkipNetworking bool

	// What the operator wants of the node with the floating IP.
	SyncWait                 int
	IsReadOnly, HasScheduler bool

	User, Group string // accounts that run the server, from its unit
	// MissingMount is a mount point for Datadir or BinaryLog that is in /etc/fstab but not mounted; "" if
	// there is none.
	MissingMount string
}

// HasDefaultSSTPort reports whether a joining server awaits its donor on port 4444 of the address of its node.
func (c Config) HasDefaultSSTPort() bool {
	return slices.Contains([]string{"", "AUTO"}, c.SSTAddress) && slices.Contains([]string{"mariabackup", "rsync"}, c.SSTMethod)
}

// ConfigCache is the file in which the galera agent keeps the server's configuration, so that monitors and the arbitrator
// do not run the server's program. It has lines of mariadbd --verbose --help, and unit-user and unit-group in the same form.
const ConfigCache = "/run/holdfast/galera-config"

// ReadCachedConfig returns the configuration that the galera agent last saved, without MissingMount.
// The option files may have changed since.
func ReadCachedConfig() (Config, error) {
	text, err := os.ReadFile(ConfigCache)
	if err != nil {
		return Config{}, fmt.Errorf("read the cached configuration of the server: %w", err)
	}
	return ParseConfig(string(text))
}

// ConfigVariables returns the names of the server variables that the agent reads from the server's
// configuration and caches in ConfigCache.
func ConfigVariables() []string {
	return []string{
		"datadir", "socket", "pid-file", "log-error", "bind-address", "skip-networking", "wsrep-on", "wsrep-node-name",
		"wsrep-cluster-name", "wsrep-provider-options", "wsrep-sst-method", "wsrep-sst-donor", "wsrep-status-file",
		"innodb-log-group-home-dir", "innodb-data-home-dir", "innodb-undo-directory", "aria-log-dir-path", "log-bin", "tmpdir",
		"wsrep-sync-wait", "read-only", "event-scheduler", "wsrep-slave-threads", "wsrep-sst-receive-address",
	}
}

// ParseConfig parses the content of ConfigCache. It does not set MissingMount.
func ParseConfig(table string) (Config, error) { return NewConfig(options.ParseTable(table)) }

// NewConfig returns the configuration with these options of the server. It does not set MissingMount.
func NewConfig(values map[string]string) (Config, error) {
	if values["datadir"] == "" {
		return Config{}, errors.New("the server's configuration has no datadir")
	}
	c := Config{
		Datadir: filepath.Clean(values["datadir"]), BindAddress: values["bind_address"],
		NodeName: values["wsrep_node_name"], ClusterName: values["wsrep_cluster_name"],
		ProviderOptions: values["wsrep_provider_options"], StatusFile: values["wsrep_status_file"],
		SSTMethod: values["wsrep_sst_method"], SSTDonor: values["wsrep_sst_donor"],
		WsrepOff: values["wsrep_on"] == "FALSE", SkipNetworking: values["skip_networking"] == "TRUE",
		User: values["unit_user"], Group: values["unit_group"],
	}
	c.SyncWait, _ = strconv.Atoi(values["wsrep_sync_wait"]) // the cache of an earlier release lacks it
	c.Appliers, _ = strconv.Atoi(values["wsrep_slave_threads"])
	c.SSTAddress = values["wsrep_sst_receive_address"]
	c.IsReadOnly = !slices.Contains([]string{"", "FALSE", "OFF"}, values["read_only"])
	c.HasScheduler = values["event_scheduler"] == "ON"
	path := func(name string) string { return options.Path(values, name) }
	c.Socket, c.PIDFile, c.LogError, c.BinaryLog = path("socket"), path("pid_file"), path("log_error"), path("log_bin")
	if values["tmpdir"] != "" {
		c.TempDirs = filepath.SplitList(values["tmpdir"])
	}
	c.RedoLogDir = cmp.Or(path("innodb_log_group_home_dir"), c.Datadir)
	for _, name := range options.DataDirectories() {
		directory := filepath.Clean(cmp.Or(path(name), c.Datadir))
		if !strings.HasPrefix(directory+"/", c.Datadir+"/") && !slices.Contains(c.OtherData, directory) {
			c.OtherData = append(c.OtherData, directory)
		}
	}
	return c, nil
}

// DefaultBinary is the program of Debian's mariadb.service.
const DefaultBinary = "/usr/sbin/mariadbd"
