package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/internal/system/mariadb/options"
)

// Layout has the paths of the files of the server.
type Layout struct {
	Datadir string
	Outside string // a setting with another directory than datadir, whose files a restore cannot replace
	Logs    string // directory of the binary logs; "": there are none that are suitable for recovery
	LogName string // of the binary logs, before the number
	Domain  uint32 // of the transactions of the cluster
	// HasKeyFile is true if the server has a file with the keys of encrypted tables.
	HasKeyFile bool

	keys *keyfile.Set // nil if there are none, or if they cannot be read
}

// Keys returns the keys of the server.
func (l Layout) Keys() keyfile.Set { return *cmp.Or(l.keys, &keyfile.Set{}) }

// Before an SST, the galera agent renames datadir, and moves the old binary logs to a subdirectory. The
// new names end with the time.
const (
	OldDatadir = ".[0-9]*T*Z" // after the path of datadir
	OldLogs    = "*-*T*Z"
)

// Votes returns when the galera agent has last set the data of this node aside, because the other nodes had outvoted
// it. The name of the directory ends with that time.
func (l Layout) Votes() []time.Time {
	var votes []time.Time
	for _, parent := range []string{".holdfast-inconsistent.sst", ".snapshot"} { // with mariabackup, and with rsync
		entries, _ := os.ReadDir(filepath.Join(l.Datadir, parent)) // it is normally missing
		for _, entry := range entries {
			if at, err := time.Parse("holdfast-20060102T150405Z", entry.Name()); err == nil {
				votes = append(votes, at)
			}
		}
	}
	return votes
}

// ReadLayout reads the variables of the server or, if the server does not run, those with which it would start.
func (c Client) ReadLayout(ctx context.Context) (Layout, error) {
	if state, err := c.ReadState(ctx); err == nil {
		return NewLayout(state.Values)
	}
	ctx, cancel := context.WithTimeout(ctx, mariadb.QueryTime)
	defer cancel()
	var arguments []string
	if c.ReadArguments != nil {
		var err error
		if arguments, err = c.ReadArguments(ctx, c.Runner); err != nil {
			return Layout{}, err
		}
	}
	out, err := c.Run(ctx, program.Program{Command: options.HelpCommand(slices.Concat(c.Options, arguments)...)})
	if err != nil {
		return Layout{}, fmt.Errorf("read the option files of the server: %w", err)
	}
	return NewLayout(options.ParseHelp(out))
}

// NewLayout returns the layout that the variables of the server describe, without symbolic links. Only
// binary logs with all transactions of the cluster are suitable for recovery. A restore replaces their
// directory and datadir one after the other, so neither may contain the other one.
func NewLayout(values map[string]string) (Layout, error) {
	l := Layout{Datadir: resolveLinks(values["datadir"]), HasKeyFile: values["file_key_management_filename"] != ""}
	if !filepath.IsAbs(l.Datadir) {
		return l, errors.New("the configuration of the server has no datadir")
	}
	if keys, err := keyfile.Read(values); err == nil && !keys.IsEmpty() { // what needs them reports their lack
		l.keys = &keys
	}
	for _, name := range options.DataDirectories() {
		if resolveLinks(cmp.Or(options.Path(values, name), l.Datadir)) != l.Datadir {
			l.Outside = name + "=" + values[name]
		}
	}
	base := cmp.Or(values["log_bin_basename"], values["log_bin"]) // a running server has the path in the first one
	logs := resolveLinks(filepath.Dir(base))
	hasAll := options.IsOn(values["wsrep_gtid_mode"]) && options.IsOn(values["log_slave_updates"])
	if domain, err := strconv.ParseUint(values["wsrep_gtid_domain_id"], 10, 32); err == nil && hasAll && filepath.IsAbs(base) &&
		!contains(l.Datadir, logs) && !contains(logs, l.Datadir) {
		l.Logs, l.LogName, l.Domain = logs, strings.TrimSuffix(filepath.Base(base), filepath.Ext(base)), uint32(domain)
	}
	return l, nil
}

// contains reports whether path is the directory or below it.
func contains(directory, path string) bool { return strings.HasPrefix(path+"/", directory+"/") }

// resolveLinks returns the path without symbolic links. A path that does not exist stays as it is.
func resolveLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return filepath.Clean(path)
}
