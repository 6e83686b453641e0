// Package config has the settings of holdfast-cluster: it parses and checks cluster.conf, and derives the values that
// follow from it. It reads no file.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/settings"
)

// File is the default path of the settings.
const File = "/etc/holdfast/cluster.conf"

// Ignored is a setting of earlier releases. A file may have it, but it has no effect.
const Ignored = "HAND_OVER"

// Settings are the checked settings. Each time has the unit of its setting.
type Settings struct {
	Name         string
	Nodes        []Node
	Address      string // the floating IP; with ADDRESS=none, the inner address
	WriterPort   int    // 0 if the port is closed
	Prefix       int
	Interface    string
	Readers      []string
	SingleWriter bool // the nodes without the floating IP refuse the writes of applications
	HasPrefix    bool // the file gives the prefix length

	Password, PasswordFile string // of the user hacluster
	FenceAgent             string // NoFencing, or the name of a program
	FenceMonitor           int

	ToleratedPause, Token, Consensus, Join, SuspectTimeout       int
	DatabaseMonitor, AddressMonitor, PromoteTimeout, StopTimeout int

	Memory                        int    // in MB; 0 for that of the machine
	CacheSize                     string // "" if it follows from the machine
	TransferMethod                string
	Encryption                    string // yes, no, or a step of encrypt
	EarlyTakeover, AllowNonInnoDB bool
	Backup                        Backup
	RequireTLS                    bool

	Warnings []string // about lines that may not mean what their author has intended

	linkTimeout int               // 0 if it follows from other settings
	values      map[string]string // in one spelling, with the defaults
	inFile      map[string]bool
}

// Error is a wrong setting.
type Error struct{ error }

// Errorf returns an [Error]. The message names the setting, its value and the remedy.
func Errorf(format string, args ...any) error { return Error{fmt.Errorf(format, args...)} }

// required returns the settings without a default.
func required() []string {
	return []string{"CLUSTER_NAME", "NODES", "ADDRESS", "FENCE_AGENT"}
}

// defaults returns the values of the example. An empty one can follow from other settings.
func defaults() map[string]string {
	return map[string]string{
		"ADDRESS_PREFIX": "", "ADDRESS_INTERFACE": "", "READERS": "", "HACLUSTER_PASSWORD": "", "HACLUSTER_PASSWORD_FILE": "",
		"FENCE_OPTIONS": "", "ALLOW_NO_FENCING": "no", "FENCE_MONITOR": "120",
		"TOLERATED_PAUSE": "5", "EARLY_TAKEOVER": "yes", "TOKEN": "", "CONSENSUS": "", "LINK_TIMEOUT": "",
		"JOIN": "50", "SUSPECT_TIMEOUT": "500", "MEMORY": "", "GCACHE_SIZE": "", "SST_METHOD": "mariabackup", "ENCRYPTION": "yes",
		"DATABASE_MONITOR": "1", "ADDRESS_MONITOR": "1", "PROMOTE_TIMEOUT": "3600",
		"STOP_TIMEOUT": "120", "ALLOW_NON_INNODB": "no",
		"RESTART_AFTER": "300", "RELEASE_SLOW_NODE": "yes", "MAX_BACKLOG": "1G", "OVERWRITE_INCONSISTENT": "no",
		"DRAIN_TIMEOUT": "500", "CATCH_UP_TIMEOUT": "500", "FRESH_READS": "yes", "SINGLE_WRITER": "",
		"REQUIRE_TLS": "no", alertCommand: "", WriterPortKey: "",
		"BACKUP_STORE": "", "BACKUP_PASSWORD": "", "BACKUP_PASSWORD_FILE": "", "BACKUP_OPTIONS": "",
	}
}

// Dialect returns the form and the keys of the file.
func Dialect() settings.Dialect {
	return settings.Dialect{
		Manual: "holdfast-cluster", Keys: slices.AppendSeq(append(required(), Ignored), maps.Keys(defaults())),
		Family: regexp.MustCompile(`^FENCE_OPTIONS_[A-Za-z0-9._-]+$`),
	}
}

// Parse parses and checks the text of the file at path, for the machine with this host name. An error is an [Error].
func Parse(path, text, hostname string) (Settings, error) {
	file, err := Dialect().Parse(text)
	if err != nil {
		return Settings{}, Errorf("%s %w", path, err)
	}
	p := parser{values: defaults(), inFile: map[string]bool{}}
	for _, warning := range file.Warnings {
		p.Warnings = append(p.Warnings, path+" "+warning)
	}
	for _, a := range file.Assignments {
		if a.Key == Ignored {
			p.warnf("%s line %d: %s is ignored, because a planned move ends all connections after DRAIN_TIMEOUT; delete the line when all nodes have Holdfast 0.3 or later", path, a.Line, a.Key)
			continue
		}
		p.values[a.Key], p.inFile[a.Key] = a.Value, true
		// Messages repeat a wrong value, and the rest of such a line can be a secret.
		if strings.Contains(a.Value, "=") && a.Key != "NODES" && !mayHaveSecret(a.Key) {
			p.failf("%s line %d: the value of %s has another =; write each setting on a line of its own", path, a.Line, a.Key)
		}
	}
	p.splitPrefix()
	for _, key := range required() {
		if p.values[key] == "" {
			p.failf("required setting %s is not set in %s", key, path)
		}
	}
	p.parseName()
	p.parseNodes(hostname)
	p.parseFloatingIPs()
	p.parseWriterPort()
	p.parsePassword()
	p.parseFencing()
	p.parseTiming()
	p.parseServer()
	p.parseBackup()
	p.parseAlertCommand()
	return p.Settings, p.err
}

func mayHaveSecret(key string) bool {
	return strings.HasPrefix(key, "HACLUSTER_") || strings.HasPrefix(key, "FENCE_OPTIONS") || strings.HasPrefix(key, "BACKUP_")
}

// parser keeps the first error, because the later ones can follow from it.
type parser struct {
	Settings
	err error
}

func (p *parser) failf(format string, args ...any) { p.err = cmp.Or(p.err, Errorf(format, args...)) }

func (p *parser) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *parser) parseName() {
	p.Name = p.values["CLUSTER_NAME"]
	switch {
	case !regexp.MustCompile(`^[A-Za-z0-9_-]{1,32}$`).MatchString(p.Name):
		p.failf("CLUSTER_NAME=%s is not a valid name; use up to 32 letters, digits, - and _", p.Name)
	case p.Name == "debian": // prepare would remove the cluster
		p.failf("CLUSTER_NAME=debian is the name of the default cluster that Debian installs; choose another name")
	}
}

func (p *parser) parsePassword() {
	p.Password, p.PasswordFile = p.values["HACLUSTER_PASSWORD"], p.values["HACLUSTER_PASSWORD_FILE"]
	if p.Password != "" && p.PasswordFile != "" {
		p.failf("HACLUSTER_PASSWORD and %s are both set; remove one of them", p.DescribePasswordFile())
	}
}

// DescribePasswordFile returns the setting for a message. A value that is no plain path may have the password itself.
func (s Settings) DescribePasswordFile() string {
	if !strings.HasPrefix(s.PasswordFile, "/") || strings.ContainsAny(s.PasswordFile, "= \t") {
		return "HACLUSTER_PASSWORD_FILE"
	}
	return "HACLUSTER_PASSWORD_FILE=" + s.PasswordFile
}

// IsSet reports whether the file has a line for a setting. This decides only about messages, never about a value.
func (s Settings) IsSet(key string) bool { return s.inFile[key] }

// Value returns the value of a setting in one spelling: yes or no, a number without its unit, a size with M or G.
func (s Settings) Value(key string) string { return s.values[key] }

// Shared returns the values that must be the same on all nodes, without secrets. The password of hacluster may be
// deleted after the setup.
func (s Settings) Shared() map[string]string {
	shared := maps.Clone(s.values)
	maps.DeleteFunc(shared, func(key, _ string) bool { return mayHaveSecret(key) || key == alertCommand || key == "MEMORY" })
	if s.WriterPort == 0 { // a node with an earlier release does not report the setting
		delete(shared, WriterPortKey)
	}
	if !s.HasFencing() { // the options are not checked then, so a word can be the rest of a password
		return shared
	}
	for _, n := range s.Nodes {
		var public []string
		for _, o := range s.FenceOptions(n.Name) {
			if !IsSecret(o.String()) {
				public = append(public, o.String())
			}
		}
		slices.Sort(public)
		shared["FENCE_OPTIONS_"+n.Name] = strings.Join(public, " ")
	}
	return shared
}

// IsWrongSetting reports whether an error is an [Error].
func IsWrongSetting(err error) bool { return errors.As(err, new(Error)) }
