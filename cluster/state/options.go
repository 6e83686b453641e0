package state

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/internal/system/mariadb/options"
)

const (
	// OptionFile is the option file that holdfast-cluster writes.
	OptionFile = "/etc/mysql/mariadb.conf.d/" + OptionFileName
	// OptionFileName is its name in messages.
	OptionFileName = "70-holdfast-galera.cnf"
	// Provider is the option that has Galera's own options.
	Provider = "wsrep_provider_options"
)

// asServer runs a program of MariaDB so that it reads the option files of mariadb.service, and not those of the user.
func (o *Observation) asServer(args ...string) Result {
	return o.Output(append([]string{"env", "HOME=/nonexistent"}, args...)...)
}

func (o *Observation) readOptions(source ...string) options.List {
	read := func(group, prefix string) options.List {
		return options.ParseDefaults(o.asServer(slices.Concat([]string{"my_print_defaults"}, source, []string{group})...).Stdout, prefix)
	}
	return slices.Clone(once(o, "options "+strings.Join(source, " "), func() options.List { return append(read("--mysqld", ""), read("sst", "sst.")...) }))
}

// Options returns the options in all option files. Those of the section [sst] have the prefix "sst.".
func (o *Observation) Options() options.List { return o.readOptions() }

// OwnOptions returns the options in [OptionFile].
func (o *Observation) OwnOptions() options.List {
	if !o.Exists(OptionFile) {
		return nil
	}
	return o.readOptions("--defaults-file=" + OptionFile)
}

// OperatorOptions returns the options in the other files, without those that Debian's packages set.
func (o *Observation) OperatorOptions() options.List {
	return without(without(o.Options(), o.OwnOptions()), options.List{{Name: "expire_logs_days", Value: "10"}})
}

// EarlierOptions returns those of [Observation.OperatorOptions] that the server reads before [OptionFile].
func (o *Observation) EarlierOptions() options.List {
	return once(o, "earlier options", func() options.List { return without(o.OperatorOptions(), o.laterOptions()) })
}

func (o *Observation) laterOptions() options.List {
	var later options.List
	for _, p := range o.Glob(path.Dir(OptionFile) + "/*.cnf") {
		if p > OptionFile {
			later = append(later, o.readOptions("--defaults-file="+p)...)
		}
	}
	return later
}

// without removes one occurrence of each of some options, because two files can have the same line.
func without(all, some options.List) options.List {
	for _, option := range some {
		if i := slices.Index(all, option); i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

// OwnProvider returns the provider options in [OptionFile].
func (o *Observation) OwnProvider() options.List {
	return options.ParseProvider(o.OwnOptions().Get(Provider))
}

// OtherProvider returns the provider options of the last other file that has some.
func (o *Observation) OtherProvider() options.List {
	own := options.Option{Name: Provider, Value: o.OwnOptions().Get(Provider)}
	return options.ParseProvider(slices.DeleteFunc(o.Options(), func(option options.Option) bool { return option == own }).Get(Provider))
}

// UsesOwnProvider reports whether no later file overrides the provider options of [OptionFile].
func (o *Observation) UsesOwnProvider() bool {
	return o.Options().Get(Provider) == o.OwnOptions().Get(Provider)
}

// ServerArguments returns the arguments that mariadb.service gives to the server.
func (o *Observation) ServerArguments() []string {
	return options.Start{
		Manager: o.Output("systemctl", "show-environment").Stdout, Unit: o.Output("systemctl", "show", MariaDB, options.UnitProperties).Stdout,
	}.Arguments(o.Read)
}

// ErrUnreadableOptions means that the server would not start with its options.
var ErrUnreadableOptions = errors.New("the server cannot read its configuration; to see the reason, run: mariadbd --verbose --help --user=mysql")

// Variables returns the variables with which the server would start, with its defaults.
func (o *Observation) Variables() (map[string]string, error) {
	variables := options.ParseHelp(o.asServer(options.HelpCommand(o.ServerArguments()...)...).Stdout)
	if variables["datadir"] == "" {
		return nil, ErrUnreadableOptions
	}
	return variables, nil
}

// OptionFiles returns the paths of the files that the server is meant to read, in its order.
func (o *Observation) OptionFiles() []string {
	return once(o, "option files", func() []string {
		var paths []string
		var add func(patterns []string)
		add = func(patterns []string) {
			for _, pattern := range patterns {
				for _, p := range o.Glob(pattern) {
					if p = path.Clean(p); !slices.Contains(paths, p) {
						paths = append(paths, p)
						add(options.Includes(o.Read(p)))
					}
				}
			}
		}
		add([]string{"/etc/my.cnf", "/etc/mysql/my.cnf"})
		return paths
	})
}

// FileWith returns the last file, except for [OptionFile], that sets an option. For [SharedOptionFile], it returns its source.
func (o *Observation) FileWith(name string) string {
	for _, p := range slices.Backward(o.OptionFiles()) {
		if p != OptionFile && options.IsSetIn(o.Read(p), strings.TrimPrefix(name, "sst.")) {
			return strings.Replace(p, SharedOptionFile, config.ServerFile, 1)
		}
	}
	return "another option file"
}

// IsSetLater reports whether a file that the server reads after [OptionFile] sets an option.
func (o *Observation) IsSetLater(name string) bool { return o.laterOptions().Has(name) }

// HasLaterOptions reports whether the server may read a file after [SharedOptionFile]. One that includes it can go on after that.
func (o *Observation) HasLaterOptions() bool {
	return slices.ContainsFunc(o.OptionFiles(), func(p string) bool {
		return path.Dir(p) == path.Dir(SharedOptionFile) && p > SharedOptionFile || lineAfterInclude.MatchString(o.Read(p))
	})
}

var lineAfterInclude = regexp.MustCompile(`(?ms)^!include.*^\s*\w`)

// IsStartedBefore reports whether the server runs, and began its start before a time. It reads its files when its start
// begins, which can take long.
func (o *Observation) IsStartedBefore(t time.Time) bool {
	unit := o.Unit(MariaDB)
	return !unit.IsDown() && !unit.Started.IsZero() && unit.Started.Before(t)
}

// ChangedOptionFile returns an option file that was changed or deleted after the start of the server, or its directory; or "".
func (o *Observation) ChangedOptionFile() string {
	for _, p := range o.OptionFiles() {
		// The own files keep their mtime if the server need not read them again.
		isOwn := p == OptionFile || p == SharedOptionFile
		if f := o.Stat(p); o.IsStartedBefore(f.Changed) && (!isOwn || o.IsStartedBefore(f.Modified)) {
			return p
		}
	}
	server, _ := o.Server() // a server that does not answer names no file
	for _, p := range server.OptionFiles {
		if !o.Exists(p) && strings.HasPrefix(p, "/etc/") { // the agent passes temporary files in /run
			return p
		}
	}
	// The server does not name a file that has only skip_log_bin.
	if directory := path.Dir(OptionFile); server.LacksLogs && o.IsStartedBefore(o.Stat(directory).Modified) && o.Options().Has("log_bin") && !o.Options().SkipsLogs() {
		return directory
	}
	return ""
}
