package service

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"holdfast/agents/galera/files"
	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/lease"
	"holdfast/internal/base/atomicfile"
)

const (
	dropInDir = "/run/systemd/system/mariadb.service.d"
	// dropInPath sorts after the administrator's drop-ins, so that its settings take precedence.
	dropInPath = dropInDir + "/zz-holdfast.conf"
	// defaultsPath sorts before them, so that their settings take precedence.
	defaultsPath = dropInDir + "/0-holdfast.conf"

	// startOptionsFile contains the server options of one start.
	startOptionsFile = files.RunDir + "/galera-start-options"
	// noopFile is a link to noop. It exists only during a start by the agent.
	noopFile = files.RunDir + "/galera-noop"
	noop     = "/usr/bin/true"
)

// optionsVariable is the environment variable with the server options of one start. Each
// mariadb.service passes it to the server, because galera_new_cluster uses it for
// --wsrep-new-cluster.
const optionsVariable = "_WSREP_NEW_CLUSTER"

// dropIns returns the content of the agent's drop-ins of mariadb.service by path. If the content is nil,
// there must be no such file. skipped is for dropInContent. hasOptions is true if the unit file sets
// MYSQLD_OPTS, which any drop-in would replace.
func dropIns(o Options, skipped []string, hasOptions bool) map[string][]byte {
	contents := map[string][]byte{
		dropInPath:   dropInContent(o, skipped),
		defaultsPath: []byte(dropInHeader + "[Service]\n" + noTimeouts),
	}
	if o.Config != "" && !hasOptions {
		contents[defaultsPath] = fmt.Appendf(contents[defaultsPath], "Environment=%s\n", quoteForSystemd(defaultsFileOption(o)))
	}
	return contents
}

const dropInHeader = "# Written by ocf:holdfast:galera; deleted when the resource stops.\n"

// noTimeouts replaces the 15 minutes of Debian's unit. A recovery, a state transfer and a shutdown can take hours. The
// agent ends those that do not advance.
const noTimeouts = "TimeoutStartSec=infinity\nTimeoutStopSec=infinity\n"

// noRestart also prevents a restart if a later drop-in sets Restart=, because such drop-ins only add to this list.
const noRestart = "Restart=no\nRestartPreventExitStatus=0 1 2 SIGABRT SIGBUS SIGFPE SIGILL SIGKILL SIGSEGV SIGTERM\n"

// dropInContent returns the drop-in of mariadb.service. It adds what the cluster requires, and
// replaces no setting but Restart=:
//   - Before=pacemaker.service: at shutdown systemd stops the server after Pacemaker, as
//     for Pacemaker's own systemd resources (lib/services/systemd.c).
//   - Restart=no: an automatic restart would bypass the cluster's decisions, and after a
//     bootstrap it would create a second cluster.
//   - The options of one start are in a file. The unit deletes it when the server is ready
//     or has failed, so that a later start by hand does not bootstrap.
//   - During a start by the agent, skippedPrograms are replaced by a program that does
//     nothing. A start by hand runs them, because noopFile is missing then, which "-" allows.
//   - Before a stop, systemd runs BeforeStop. After it, the files of a closed start are deleted.
//
// skipped are the paths of those programs that are installed.
func dropInContent(o Options, skipped []string) []byte {
	deleteOptions := "=-+/bin/rm -f " + startOptionsFile + " " + noopFile + "\n"
	var b bytes.Buffer
	b.WriteString(dropInHeader + "[Unit]\nBefore=pacemaker.service\n\n[Service]\n" + noRestart)
	fmt.Fprintf(&b, "EnvironmentFile=-%s\n", startOptionsFile)
	for _, path := range skipped {
		fmt.Fprintf(&b, "BindReadOnlyPaths=-%s:%s\n", noopFile, path)
	}
	if len(o.BeforeStop) > 0 {
		b.WriteString("ExecStop=-+" + o.BeforeStop[0])
		for _, word := range o.BeforeStop[1:] {
			b.WriteString(" " + quoteForSystemd(word))
		}
		b.WriteString("\n")
	}
	b.WriteString("ExecStartPost" + deleteOptions + "ExecStopPost" + deleteOptions)
	b.WriteString("ExecStopPost=-+/bin/rm -f " + strings.Join(sharedState().StartFiles(), " ") + "\n")
	return b.Bytes()
}

// skippedPrograms returns the programs that a start by the agent does not run.
//
// galera_recovery would read the position again, which takes a second or two; the agent passes it
// to the server.
//
// debian-start can block the cluster. After an SST there is no mysql_upgrade_info, so it runs all
// of mariadb-upgrade on a member that is already applying write-sets. Its ALTER TABLE and a
// replicated CREATE USER or GRANT can then wait for each other, one for the metadata lock and one
// for the table lock. Only lock_wait_timeout, a day, ends this, and flow control stops all nodes
// meanwhile. The upgrade is not needed: the tables come from a server of the same series.
// ocf:heartbeat:galera does not run it either.
func skippedPrograms() []string {
	return []string{"/usr/bin/galera_recovery", "/etc/mysql/debian-start"}
}

// defaultsFileOption returns the environment variable that makes the server read only the option
// file of the parameter config.
func defaultsFileOption(o Options) string { return "MYSQLD_OPTS=--defaults-file=" + o.Config }

// quoteForSystemd quotes a word for a unit file (systemd.syntax(7), "Quoting"; systemd.unit(5),
// "Specifiers").
func quoteForSystemd(w string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, "\n", `\n`).Replace(w) + `"`
}

// startOptions returns the content of startOptionsFile (systemd.exec(5), EnvironmentFile=). It
// returns an error for an option that mariadb.service would split: depending on its version, it
// splits the value with or without a shell.
func startOptions(o Options, start StartOptions, closing ...string) (string, error) {
	// "--loose": versions before 10.8 have no status file.
	options := append([]string{"--wsrep-cluster-address=" + o.Address, "--loose-wsrep-status-file=" + o.StatusFile}, o.Args...)
	for _, name := range o.IgnoredDirectories {
		options = append(options, "--ignore-db-dirs="+name)
	}
	if start.Position != "" {
		options = append(options, "--wsrep-start-position="+start.Position)
	}
	if len(start.Donors) > 0 {
		// With the comma at the end, Galera chooses another donor if none of these is available.
		options = append(options, "--wsrep-sst-donor="+strings.Join(start.Donors, ",")+",")
	}
	options = append(options, closing...)
	if start.OneApplier {
		options = append(options, "--wsrep-slave-threads=1")
	}
	if start.NewCluster {
		options = append(options, "--wsrep-new-cluster")
	}
	for _, option := range append([]string{defaultsFileOption(o)}, options...) {
		if strings.ContainsAny(option, " \t\n\"'\\") || option == "" {
			return "", fmt.Errorf("the option %q has a blank, a quote or a backslash; set it in the server's configuration", option)
		}
	}
	value := strings.NewReplacer("$", `\$`, "`", "\\`").Replace(strings.Join(options, " "))
	return optionsVariable + `="` + value + "\"\n", nil
}

// writeStartOptions writes the server options for the next start of the unit. It also creates
// noopFile: during this start, systemd runs a program that does nothing instead of skippedPrograms.
func writeStartOptions(o Options, start StartOptions) error {
	err := errors.Join(files.MakeRunDir(), deleteStartOptions(), deleteClosure())
	var closing []string
	if err == nil && start.Closure != nil {
		closing, err = sharedState().StartClosed(*start.Closure, start.Own)
	}
	text, optionsErr := startOptions(o, start, closing...)
	if err = cmp.Or(err, optionsErr); err != nil {
		return errors.Join(err, deleteClosure())
	}
	err = os.Symlink(noop, noopFile)
	if err == nil {
		err = atomicfile.Replace(startOptionsFile, []byte(text), 0o600, nil)
	}
	if err != nil {
		return fmt.Errorf("could not write the options for mariadb.service: %w", errors.Join(err, deleteClosure()))
	}
	return nil
}

// sharedState returns the files with which the programs that move floating IPs describe the server.
func sharedState() admission.Server { return admission.Server{Directory: lease.Directory} }

// deleteClosure deletes what those programs would take for the state of a server that is started by hand.
func deleteClosure() (err error) {
	for _, path := range sharedState().StartFiles() {
		err = errors.Join(err, files.RemoveIfExists(path))
	}
	return err
}

// deleteStartOptions deletes the server options, so that a later start by hand does not use them.
func deleteStartOptions() error {
	return errors.Join(files.RemoveIfExists(startOptionsFile), files.RemoveIfExists(noopFile))
}

// writeDropIns writes the result of dropIns. It reports whether systemd has to reload its configuration.
func writeDropIns(contents map[string][]byte) (changed bool, err error) {
	for path, content := range contents {
		present, err := os.ReadFile(path)
		if content == nil && errors.Is(err, os.ErrNotExist) || content != nil && err == nil && bytes.Equal(present, content) {
			continue
		}
		if content == nil {
			err = os.Remove(path)
		} else if err = os.MkdirAll(filepath.Dir(path), 0o755); err == nil {
			err = atomicfile.Replace(path, content, 0o644, nil)
		}
		if err != nil {
			return changed, fmt.Errorf("change the drop-ins of mariadb.service: %w", err)
		}
		changed = true
	}
	return changed, nil
}

// removeDropIns deletes all files of dropIns. It reports whether systemd has to reload its configuration.
func removeDropIns() (changed bool, err error) {
	contents := dropIns(Options{}, nil, false)
	for path := range contents {
		contents[path] = nil
	}
	changed, err = writeDropIns(contents)
	_ = os.Remove(dropInDir) // fails if the administrator has drop-ins there
	return changed, err
}
