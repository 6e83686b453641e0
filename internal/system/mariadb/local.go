package mariadb

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/account"
)

// Local is the server of this node, as the agents see it. It reads the state, by default over the Unix socket.
type Local struct {
	Socket, PIDFile, StatusFile string // the server's files
	ServerUser                  string // the OS user that runs the server

	// User and Password are the account that the operator set for the agent. If one is empty, the
	// clustercheck file may have it.
	User, Password string
	EmptyPassword  bool // the account has no password, whatever the clustercheck file says
}

// The server answers both queries even if it refuses all others. With wsrep_sync_wait they would
// wait until the server has applied all write-sets: forever, outside of the primary component.
const (
	immediately = `SET STATEMENT wsrep_sync_wait=0, max_statement_time=0 FOR `
	statusQuery = immediately + `SHOW GLOBAL STATUS WHERE Variable_name IN
 ('wsrep_cluster_status','wsrep_local_state','wsrep_local_state_comment','wsrep_ready',
  'wsrep_last_committed','wsrep_local_recv_queue','wsrep_cluster_state_uuid','wsrep_evs_state',
  'wsrep_incoming_addresses','wsrep_local_send_queue','wsrep_flow_control_active',
  'wsrep_flow_control_requested','wsrep_flow_control_sent','wsrep_flow_control_paused_ns','Threads_running')`
	variableQuery = immediately + `SHOW GLOBAL VARIABLES WHERE Variable_name IN
 ('port','read_only','tx_read_only','transaction_read_only','wsrep_reject_queries','wsrep_on','max_user_connections')`
)

// Status returns the server's state in the cluster. A refused login is no error: see Unknown and
// LoginProblem of the result. The error is ErrNoServer if no server listens, and
// context.DeadlineExceeded if it does not answer in time. With this error and with ErrBusy, the state is
// that of the server's status file.
func (c *Local) Status(ctx context.Context) (Status, error) {
	l, fileErr := findLogin(c, os.ReadFile)
	st, err := c.statusAs(ctx, l)
	if l.needsOtherLogin(err) {
		st, err = c.statusWithOtherLogin(ctx, l, err)
	}
	if errors.Is(err, ErrBusy) || errors.Is(err, context.DeadlineExceeded) {
		st = c.statusFromFile()
	}
	if fileErr != nil {
		st.LoginProblem = fileErr.Error()
	}
	return st, err
}

// statusFromFile returns the state in the server's status file; if the file is not usable, the
// state is Unknown. The file does not show that a server hangs.
func (c *Local) statusFromFile() Status {
	st, err := readStatusFile(c.StatusFile, c.PIDFile)
	if err != nil {
		return Status{Unknown: true}
	}
	return st
}

// statusWithOtherLogin reads the state with another account. first is the login that was tried
// before, and firstErr is its error. If the server refuses the other account as well, the state
// comes from the server's status file. LoginProblem of the result has the remedy.
func (c *Local) statusWithOtherLogin(ctx context.Context, first login, firstErr error) (Status, error) {
	second := first.fallback(c)
	unnamed := first == rootLogin() && c.User == ""
	st, err := c.statusAs(ctx, second)
	switch {
	case err == nil && unnamed:
		st.LoginProblem = "login as root refused; on each node run: echo MYSQL_USERNAME=" + second.user + " >>" + clustercheckFile()
		return st, nil
	case err == nil:
		st.LoginProblem = first.remedy(firstErr)
		return st, nil
	case !second.needsOtherLogin(err), !first.provesServerRuns(firstErr) && !second.provesServerRuns(err):
		return Status{}, err
	}
	st = c.statusFromFile()
	st.LoginProblem, st.IsLoginRefused = first.remedy(firstErr), true
	if unnamed { // do not ask the operator to change root's account
		st.LoginProblem = second.remedy(err)
	}
	return st, nil
}

// tcpTimeout limits an answer over TCP. After it, the agent tries the socket; a monitor waits for a
// second in total.
const tcpTimeout = 500 * time.Millisecond

// statusAs reads the state with the login l. It ends at the deadline of ctx, and over TCP after tcpTimeout if that is earlier.
func (c *Local) statusAs(ctx context.Context, l login) (Status, error) {
	ctx, cancel := onlyDeadline(ctx)
	defer cancel()
	if l.tcp != "" {
		ctx, cancel = context.WithTimeout(ctx, tcpTimeout)
		defer cancel()
	}
	conn, err := c.connect(ctx, l)
	if err != nil {
		return Status{}, err
	}
	defer conn.Close()
	hadMark := HasReadOnlyMark()
	values, err := conn.Values(ctx, statusQuery, variableQuery)
	if err != nil {
		return Status{}, classifyError(err)
	}
	if hadMark || HasReadOnlyMark() {
		delete(values, "read_only")
	}
	return parseStatus(values), nil
}

// onlyDeadline returns a context that ends at the deadline of ctx, but not with its cancellation, which would look like
// a failure of the server.
func onlyDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithoutCancel(ctx), func() {}
}

// connect opens a session with the login l.
func (c *Local) connect(ctx context.Context, l login) (conn *Conn, err error) {
	target := Login{Socket: c.Socket, Address: l.tcp, User: l.user, Password: l.password}
	if l.osUser != "" {
		if target.UID, err = account.UserID(l.osUser); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrOSUser, err)
		}
	}
	if conn, err = target.Connect(ctx); err != nil {
		return nil, classifyError(err)
	}
	return conn, nil
}

// parseStatus converts the server's status variables. A state that is no number becomes -1, which
// is never Synced.
func parseStatus(values map[string]string) Status {
	state, err := strconv.Atoi(values["wsrep_local_state"])
	if err != nil {
		state = -1
	}
	number := func(name string) int {
		n, _ := strconv.Atoi(values[name]) // 0 if it is missing
		return n
	}
	return Status{
		Queued: number("wsrep_local_recv_queue"), IsSending: number("wsrep_local_send_queue") > 0,
		IsPaused: values["wsrep_flow_control_active"] == "true", RequestsPause: values["wsrep_flow_control_requested"] == "true",
		PausesSent: int64(number("wsrep_flow_control_sent")), PausedFor: time.Duration(number("wsrep_flow_control_paused_ns")),
		HasActiveClients: number("Threads_running") > 1,
		ClusterStatus:    values["wsrep_cluster_status"], State: state,
		Comment:  values["wsrep_local_state_comment"],
		NotReady: values["wsrep_ready"] == "OFF",
		ReadOnly: findReadOnly(values), Refusal: findRefusal(values),
		Committed: values["wsrep_last_committed"], History: values["wsrep_cluster_state_uuid"],
		Closed: values["wsrep_evs_state"] == "",
		Port:   values["port"], Members: values["wsrep_incoming_addresses"],
	}
}

// findReadOnly returns the assignment that lets ordinary clients write again; "" if no variable refuses their writes.
func findReadOnly(variables map[string]string) string {
	for _, name := range []string{"read_only", "transaction_read_only", "tx_read_only"} {
		// Newer servers also have the values NO_LOCK and NO_LOCK_NO_ADMIN.
		if value := variables[name]; value != "" && value != "OFF" {
			return name + "=0"
		}
	}
	return ""
}

// findRefusal returns the assignment that lets ordinary clients use the cluster again; "" if no variable prevents it.
func findRefusal(variables map[string]string) string {
	switch {
	case strings.HasPrefix(variables["wsrep_reject_queries"], "ALL"):
		return "wsrep_reject_queries=NONE"
	case variables["wsrep_on"] == "OFF": // writes would stay on this node
		return "wsrep_on=ON"
	case variables["max_user_connections"] == "-1":
		return "max_user_connections=0"
	}
	return ""
}

// classifyError adds the reason to an error. The result wraps ErrBusy if all connections are in use.
func classifyError(err error) error {
	switch {
	case Number(err) == TooManyConnections:
		return fmt.Errorf("%w: %w", ErrBusy, err)
	case errors.Is(err, ErrNoServer):
		return err
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the server did not answer in time: %w", err)
	}
	return fmt.Errorf("query the server: %w", err)
}
