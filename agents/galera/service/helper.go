package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/serverlog"
	"holdfast/agents/internal/disk"
	"holdfast/internal/system/mariadb"
)

const (
	// helperUnit is a transient unit for programs that read or create the data while the server is
	// down. As a unit, it has the user and environment of mariadb.service, and goes on if the agent
	// dies.
	helperUnit   = "holdfast-galera-data.service"
	helperLog    = files.RunDir + "/galera-data.log"
	helperOutput = files.RunDir + "/galera-data.out"

	// placeholderAddress is the cluster address of a helper run. The rsync SST method requires one,
	// but the run joins no cluster.
	placeholderAddress = "dummy://"

	// installer creates the system tables.
	installer = "/usr/bin/mariadb-install-db"
)

// Helper runs the server's program on the data while the server is down.
type Helper struct{ Service *Service }

// helperProgram is a program that runs in helperUnit, with the user and the environment of
// mariadb.service.
type helperProgram struct {
	description string
	command     []string // $MYSQLD_OPTS stands for the server's arguments in ExecStart=
	properties  []dbus.Property
	mark        string // ends the output of a run whose result can be used
}

// newMarkedProgram returns a program that prints a mark if a command succeeds.
func newMarkedProgram(description string, command []string) helperProgram {
	const mark = "holdfast-succeeded"
	shell := []string{"/bin/sh", "-c", escapeDollar(`"$@" && echo "$0"`), mark}
	return helperProgram{description: description, command: append(shell, command...), mark: mark + "\n"}
}

// judge returns the result of the program's job. If its signal is lost, systemd has unloaded the unit with the exit status,
// so only the output can show a success.
func (p helperProgram) judge(result, output string) string {
	if result == jobEnded && p.mark != "" && strings.HasSuffix(output, p.mark) {
		return jobDone
	}
	return result
}

// markScript runs the server, and then prints the line that formatEnd returns. Its arguments are
// the name of the run, the redo log, and the command line of the server.
const markScript = `log=$1; shift; "$@"; status=$?; echo "$(stat -c %.9Y "$log") $0"; exit $status`

// dataReader is a run of the server that reads the data. It can take longer than an action, so a later action can collect
// its result.
type dataReader struct {
	helperProgram
	// name has the program and its arguments. The result of a run with other arguments, for example of a rollback, does
	// not count.
	name string
}

// newDataReader returns the run of the server with more arguments. redoLogDir is the directory of the redo log.
func newDataReader(o Options, redoLogDir, purpose string, p helperProgram) dataReader {
	name := purpose + strings.Join(append([]string{o.Binary}, o.Args...), " ")
	command := []string{"/bin/sh", "-c"}
	for _, word := range []string{markScript, name, filepath.Join(redoLogDir, disk.RedoLog)} {
		command = append(command, escapeDollar(word))
	}
	p.command = slices.Concat(command, o.command(), p.command)
	p.mark = " " + name + "\n" // as after a run that outlasts its action, the caller then looks for the position or the view
	return dataReader{p, name}
}

// recoveryProgram returns the run that prints the position of the data (mariadbd --wsrep-recover).
func recoveryProgram(o Options, redoLogDir string) dataReader {
	return newDataReader(o, redoLogDir, "", helperProgram{
		description: "Read the last transaction from the Galera node's data",
		command:     []string{"--wsrep-cluster-address=" + placeholderAddress, "--wsrep-recover", "--disable-log-error"},
	})
}

// formatEnd builds the line that marks the output of the run as complete. lastWrite is
// the time of the last write to the redo log. The server's log does not show it: the server writes to
// the redo log after its last message.
func (r dataReader) formatEnd(lastWrite time.Time) string {
	return fmt.Sprintf("%d.%09d %s\n", lastWrite.Unix(), lastWrite.Nanosecond(), r.name)
}

// creationProgram returns the program that creates the system tables (mariadb-install-db(1)).
// runHelper runs it.
func creationProgram(o Options, c mariadb.Config) helperProgram {
	command := []string{installer}
	if o.Config != "" {
		command = append(command, "--defaults-file="+o.Config)
	}
	// Without wsrep_on=OFF each node would create a history of its own.
	command = append(command, "--datadir="+escapeDollar(c.Datadir), "--user="+c.User, "--wsrep-on=OFF")
	return newMarkedProgram("Create the system tables of the Galera node", command)
}

// command returns the server's command line for a helper run, without the options for a member of a
// cluster.
func (o Options) command() []string {
	command := []string{o.Binary, "$MYSQLD_OPTS"}
	for _, arg := range o.Args {
		command = append(command, escapeDollar(arg))
	}
	return command
}

// escapeDollar prevents that systemd replaces a variable in a word (systemd.service(5), "Command
// lines").
func escapeDollar(word string) string { return strings.ReplaceAll(word, "$", "$$") }

// RecoverPosition runs the server with --wsrep-recover and returns its log, which contains the
// position of the data. If ctx ends first, the run continues (IsHelperRunning). The next call after
// its end returns its log, unless the data have changed since.
func (h Helper) RecoverPosition(ctx context.Context, options Options) (string, error) {
	r := recoveryProgram(options, h.Service.RedoLogDir)
	log, found := h.finishedRun(ctx, r)
	var err error
	if !found {
		_, log, err = h.Service.runHelper(ctx, options, r.helperProgram)
	}
	return log, forgetRun(err)
}

// forgetRun deletes the mark of a run that has ended with err, so that the next call runs the server again. It returns err.
func forgetRun(err error) error {
	if errors.Is(err, ErrStillRunning) {
		return err
	}
	return errors.Join(err, files.RemoveIfExists(helperOutput))
}

// finishedRun returns the log of an earlier run that has outlasted its action. found is false if there is none, if the run
// has not ended, or if the data have changed since.
func (h Helper) finishedRun(ctx context.Context, r dataReader) (log string, found bool) {
	output, log, err := r.readResult(jobDone)
	if err != nil {
		return "", false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), launchTimeout)
	defer cancel()
	lastWrite, err := disk.Disk{RedoLogDir: h.Service.RedoLogDir}.LastWrite(ctx)
	return log, err == nil && strings.HasSuffix(output, r.formatEnd(lastWrite))
}

// CreateDatabase creates the system tables in datadir. If ctx ends first, the creation continues.
func (h Helper) CreateDatabase(ctx context.Context, options Options) error {
	config, err := h.Service.Config(ctx, options)
	if err != nil {
		return err
	}
	_, log, err := h.Service.runHelper(ctx, options, creationProgram(options, config))
	if cause := serverlog.FirstError(log); err != nil && cause != "" {
		return fmt.Errorf("%s: %w", cause, err)
	}
	return err
}

// ErrStillRunning means that a helper run goes on after the end of the wait for it.
var ErrStillRunning = errors.New(helperUnit + " is still running")

// launchTimeout limits the start of a helper run, which normally takes milliseconds.
const launchTimeout = 10 * time.Second

// runHelper runs a program in helperUnit, after it has killed a helper run of an earlier action. It
// returns the program's output and log, also if the program failed. If wait ends first, the program
// continues.
func (s *Service) runHelper(wait context.Context, options Options, p helperProgram) (output, log string, err error) {
	// A caller that cannot wait at all must still start the program.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(wait), launchTimeout)
	defer cancel()
	if err := errors.Join(s.stopHelper(ctx), files.MakeRunDir()); err != nil {
		return "", "", err
	}
	u, err := s.readUnit(ctx)
	if err != nil {
		return "", "", err
	}
	signal, isRepeated := make(chan string, 1), false
	err = s.call(ctx, func(conn *dbus.Conn) error {
		_, err := conn.StartTransientUnitContext(ctx, helperUnit, replaceJobs, p.unitProperties(u, options), signal)
		if isRepeated && isAnswer(err, "UnitExists") { // the lost request has started it
			return nil
		}
		isRepeated = true
		return err
	})
	if err != nil {
		return "", "", fmt.Errorf("start %s: %w", helperUnit, err)
	}
	result, err := s.awaitJob(wait, helperUnit, signal, nil)
	if err != nil {
		return "", "", fmt.Errorf("%w: %w", ErrStillRunning, err)
	}
	return p.readResult(result)
}

// unitProperties returns the properties of the transient unit that runs the program like
// mariadb.service, which is u (org.freedesktop.systemd1(5), StartTransientUnit). options has the
// account and the option file if u sets none.
func (p helperProgram) unitProperties(u unit, options Options) []dbus.Property {
	property := func(name string, value any) dbus.Property {
		return dbus.Property{Name: name, Value: godbus.MakeVariant(value)}
	}
	if u.user == "" {
		u.user, u.group = options.User, options.Group
	}
	own := func(assignment string) bool { return strings.HasPrefix(assignment, "MYSQLD_OPTS=") }
	if options.Config != "" && !slices.ContainsFunc(u.environment, own) {
		u.environment = append(slices.Clone(u.environment), defaultsFileOption(options))
	}
	command := slices.Clone(p.command)
	if i := slices.Index(command, "$MYSQLD_OPTS"); i >= 0 {
		command = slices.Replace(command, i, i+1, u.serverArguments()...)
	}
	return append([]dbus.Property{
		dbus.PropDescription(p.description), dbus.PropType("oneshot"), dbus.PropExecStart(command, false),
		property("CollectMode", "inactive-or-failed"), // unloads a failed unit, so that the next run can start
		property("User", u.user), property("Group", u.group), property("SupplementaryGroups", u.supplementaryGroups),
		property("UMask", uint32(0o007)),
		property("Environment", u.environment), property("EnvironmentFiles", u.environmentFiles),
		property("StandardOutputFileToTruncate", helperOutput), property("StandardErrorFileToTruncate", helperLog),
	}, p.properties...)
}

// readResult returns the output and the log of the program that ran in helperUnit, also if the
// program failed. result is the result of systemd's start job for the unit; every result but
// "done" is an error.
func (p helperProgram) readResult(result string) (output, log string, err error) {
	out, outErr := os.ReadFile(helperOutput)
	errors, logErr := os.ReadFile(helperLog)
	if outErr != nil || logErr != nil {
		return "", "", fmt.Errorf("read the output of %s: %w, %w", helperUnit, outErr, logErr)
	}
	if p.judge(result, string(out)) != jobDone {
		return string(out), string(errors), fmt.Errorf("%s failed (systemd job result: %s); see %s", helperUnit, result, helperLog)
	}
	return string(out), string(errors), nil
}

// IsHelperRunning reports whether a helper run of an earlier action, for example RecoverPosition,
// still uses the data.
func (s *Service) IsHelperRunning(ctx context.Context) (bool, error) {
	state, err := s.activeState(ctx, helperUnit)
	return err == nil && state != "inactive" && state != "failed", err
}

// IsHelperRunning returns the result of [Service.IsHelperRunning].
func (h Helper) IsHelperRunning(ctx context.Context) (bool, error) {
	return h.Service.IsHelperRunning(ctx)
}

// activeState returns the ActiveState of a unit, like "active" or "failed".
func (s *Service) activeState(ctx context.Context, unit string) (string, error) {
	value, err := s.unitProperty(ctx, unit, "ActiveState")
	if err != nil {
		return "", fmt.Errorf("read the state of %s: %w", unit, err)
	}
	state, _ := value.(string)
	return state, nil
}

// stopHelper kills a helper run of an earlier action and waits for its end: the server must not
// start while another program uses the data.
func (s *Service) stopHelper(ctx context.Context) error {
	runs, err := s.IsHelperRunning(ctx)
	if err != nil || !runs {
		return err
	}
	// A server that recovers its data ignores the SIGTERM of a stop job.
	_ = s.kill(ctx, helperUnit, syscall.SIGKILL)
	signal := make(chan string, 1)
	if err = s.requestStop(ctx, helperUnit, signal); err == nil {
		_, err = s.awaitJob(ctx, helperUnit, signal, nil)
	}
	if err != nil && !isUnitUnloaded(err) { // an unloaded unit has ended
		return fmt.Errorf("stop %s: %w", helperUnit, err)
	}
	return nil
}
