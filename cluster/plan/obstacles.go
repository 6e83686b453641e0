package plan

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
	"holdfast/internal/system/mariadb/options"
)

// Obstacle returns why some settings and shared options cannot work on this node, with the remedy; or "". It judges only what
// would change, so that an old problem does not block its own remedy.
func Obstacle(s config.Settings, o *state.Observation, shared config.ServerOptions) string {
	if !s.HasNode(o.Node) || !o.HasProgram("mariadbd") { // each has a message of its own
		return ""
	}
	if store := storeBesideData(s, o); store != "" {
		return store
	}
	files := withShared(shared)
	if text := NewOptionFile(s, o, EncryptionStep(s, o)); NeedsRestart(o.Read(state.OptionFile), text) {
		files[state.OptionFile] = text
	} else if len(shared.Changed(o.SharedOptions())) == 0 {
		return ""
	}
	var old, wanted state.Evaluation
	state.Together(func() { old = o.Evaluate(nil, "") }, func() { wanted = o.Evaluate(files, "") })
	if complaints := newComplaints(o, old, wanted); complaints != "" {
		return fmt.Sprintf("the server of %s does not accept its options: %s; correct %s, or another option file of that node",
			o.Node, WithoutSecrets(complaints, shared), config.ServerFile)
	}
	if len(wanted.Variables) == 0 { // as before; check names the cause
		return ""
	}
	return cmp.Or(abbreviation(shared, wanted.Variables), changedFormat(o, old.Variables, wanted.Variables),
		lackOfMemory(o, old.Variables, wanted.Variables), lackOfDisk(o, wanted.Variables))
}

func newComplaints(o *state.Observation, old, wanted state.Evaluation) string {
	complaints := slices.DeleteFunc(slices.Clone(wanted.Complaints), func(line string) bool {
		// mariadbd --help may not load the plugins that INSTALL SONAME has added.
		name := config.Unmodified(strings.Join(state.Submatches(`^unknown (?:variable|option) '-*([\w.]+)`, line), ""))
		return slices.Contains(old.Complaints, line) || name != "" && o.RunningVariables()[name].Type != ""
	})
	return strings.Join(slices.Compact(complaints), "; ")
}

func abbreviation(shared config.ServerOptions, variables map[string]string) string {
	for _, option := range shared.Changed(nil) {
		name := variableOf(option, variables)
		if _, isWhole := variables[name]; !isWhole && config.AbbreviatedOption(name) != "" {
			return fmt.Sprintf("%s in %s can stand for %s; write the whole name",
				option, config.ServerFile, config.AbbreviatedOption(name))
		}
	}
	return ""
}

// changedFormat finds the options that must stay as they were when the data were created.
func changedFormat(o *state.Observation, old, wanted map[string]string) string {
	for _, name := range []string{"innodb_page_size", "lower_case_table_names"} {
		if value, isKnown := old[name]; isKnown && value != wanted[name] && o.Corosync().IsCluster() {
			return fmt.Sprintf("%s=%s does not suit the data of %s, which have %s; undo that edit of %s. "+
				"Another value needs a new cluster",
				name, wanted[name], o.Node, value, config.ServerFile)
		}
	}
	return ""
}

func megabytes(bytes string) int {
	n, _ := strconv.ParseUint(bytes, 10, 64) // 0 for a variable that this server lacks
	return int(n >> 20)
}

func lackOfMemory(o *state.Observation, old, wanted map[string]string) string {
	var before, after int
	var grown []string
	for _, name := range []string{
		state.BufferPool, "innodb_log_buffer_size", "key_buffer_size", "aria_pagecache_buffer_size", "query_cache_size",
	} {
		if before, after = before+megabytes(old[name]), after+megabytes(wanted[name]); megabytes(wanted[name]) > megabytes(old[name]) {
			grown = append(grown, fmt.Sprintf("%s=%dM", name, megabytes(wanted[name])))
		}
	}
	// A tenth is the least for the connections, Linux and Pacemaker.
	if after <= before || o.Capacity().Memory == 0 || after <= o.Capacity().Memory*9/10 {
		return ""
	}
	return fmt.Sprintf("with %s, the caches of the server need %d MB, but %s has only %d MB of memory; set a smaller value in %s",
		strings.Join(grown, " and "), after, o.Node, o.Capacity().Memory, config.ServerFile)
}

// lackOfDisk finds files that the server allocates at its start, and that would fill their file system.
func lackOfDisk(o *state.Observation, wanted map[string]string) string {
	provider := options.ParseProvider(wanted[state.Provider])
	cacheSize, hasUnit := settings.Megabytes(provider.Get(state.GCache))
	if !hasUnit {
		cacheSize = megabytes(provider.Get(state.GCache))
	}
	logSize := megabytes(wanted["innodb_log_file_size"])
	cache := o.Stat(path.Join(cmp.Or(provider.Get("gcache.dir"), wanted["datadir"]), "galera.cache"))
	log := o.Stat(path.Join(cmp.Or(options.Path(wanted, "innodb_log_group_home_dir"), wanted["datadir"]), "ib_logfile0"))
	needed := map[string]int{} // by mount point
	for _, f := range []struct {
		state.File
		size, needed int
		name         string
	}{
		{cache, cacheSize, cacheSize - int(cache.Size>>20), "GCACHE_SIZE"},
		{log, logSize, logSize, "innodb_log_file_size"}, // the server writes the new log beside the old one
	} {
		if f.size <= int(f.Size>>20) {
			continue
		}
		table := o.Output("df", "--block-size=1M", "--output=avail,size,target", "--", path.Dir(f.Path)).Stdout
		var free, size int
		var mount string
		if _, err := fmt.Sscan(strings.Join(state.Submatches(`^ *(\d+ +\d+ +/.*)`, table), ""), &free, &size, &mount); err != nil {
			continue // the directory does not exist yet
		}
		const reserve = 20 // a twentieth of the file system stays free for the data
		if needed[mount] += f.needed; needed[mount] > free-size/reserve {
			return fmt.Sprintf("with %s=%dM, the server of %s needs %d MB more on %s, where only %d MB are free; "+
				"set a smaller value, or make room",
				f.name, f.size, o.Node, needed[mount], mount, free)
		}
	}
	return ""
}

// storeBesideData finds a store that a state transfer would delete, and that each backup would copy.
func storeBesideData(s config.Settings, o *state.Observation) string {
	store := strings.TrimPrefix(s.Backup.Store, "local:")
	if !path.IsAbs(store) {
		return ""
	}
	// The store may not exist yet, so the links in its path are followed as far as that exists.
	known := path.Clean(store)
	for known != "/" && !o.Exists(known) {
		known = path.Dir(known)
	}
	store = path.Join(o.Stat(known).Path, strings.TrimPrefix(path.Clean(store), known))
	for _, directory := range []string{cmp.Or(o.Options().Get("datadir"), "/var/lib/mysql"), logDirectory} {
		if strings.HasPrefix(store+"/", o.Stat(directory).Path+"/") {
			return fmt.Sprintf("BACKUP_STORE is inside of %s on %s, where a state transfer deletes all files; "+
				"set a store outside of the cluster",
				directory, o.Node)
		}
	}
	return ""
}
