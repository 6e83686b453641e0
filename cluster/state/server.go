package state

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/settings"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb/options"
)

// QueryError is the failure of a statement, or of the login for it.
type QueryError struct {
	Code int // of MariaDB; 0 if the client has none
	Text string
}

func (e QueryError) Error() string { return e.Text }

// ErrSilent means that a query has exceeded its timeout.
var ErrSilent = QueryError{Text: "the server does not answer"}

// TooManyConnections is MariaDB's error code for a server without a free connection.
const TooManyConnections = 1040

// NewQueryError returns the error of a run of the client that has failed.
func NewQueryError(r Result) QueryError {
	if r.Status == TimedOut {
		return ErrSilent
	}
	// During the TLS handshake, the client wraps the code of the server into one of its own.
	m := append(regexp.MustCompile(`\b(1040)\b`).FindStringSubmatch(r.Stderr), regexp.MustCompile(`ERROR (\d+)`).FindStringSubmatch(r.Stderr)...)
	code, _ := strconv.Atoi(append(m, "", "")[1]) // 0 without a match
	return QueryError{Code: code, Text: r.Tail(1)}
}

// Socket returns the socket of the server of this node.
func (o *Observation) Socket() string {
	variables, _ := o.Variables() // then the default
	return cmp.Or(variables["socket"], "/run/mysqld/mysqld.sock")
}

// Client is MariaDB's client. If a command begins with it, a [Source] gives it only the login of root's option files.
// Their other options can name another host, change the format of the output, or cut it off.
const Client = "mariadb"

// quickQuery is the timeout for reading the status. A working server answers in milliseconds.
const quickQuery = 5 * time.Second

// NoCausalReads begins each query. By default, a session on a node without the floating IP waits until its server has
// caught up, and fails outside of the primary component.
const NoCausalReads = "SET SESSION wsrep_sync_wait=0; "

// Query returns the rows of statements that change nothing. They read what this server has, also if it lags behind.
func (o *Observation) Query(statements string, timeout time.Duration) ([][]string, error) {
	type answer struct {
		rows [][]string
		err  error
	}
	a := once(o, "query "+statements, func() answer {
		q := Query{Statements: NoCausalReads + statements, Timeout: timeout}
		rows, refusal := o.RunQuery(q)
		if refusal == nil || errors.Is(refusal, ErrSilent) {
			return answer{rows, refusal}
		}
		q.OwnerOf = o.Socket() // if root needs a password, Debian's account for state transfers needs none
		rows, err := o.RunQuery(q)
		if err != nil && !errors.Is(err, ErrSilent) { // silence counts more than the refusal of root
			err = refusal
		}
		return answer{rows, err}
	})
	return a.rows, a.err
}

// Statement returns the command that runs a statement, with an account that can log in.
func (o *Observation) Statement(statement string) []string {
	return append(o.Client(), "--execute="+statement)
}

// Client returns the command of [Observation.Statement], for statements on its standard input.
func (o *Observation) Client() []string {
	client := []string{Client}
	if !o.Output(Client, "--execute="+NoCausalReads).OK() && o.Unit(MariaDB).IsActive() {
		client = []string{"runuser", "--user", "mysql", "--", Client, "--no-defaults", "--socket=" + o.Socket(), "--user=mysql"}
	}
	return client
}

// Server is the state of a running server.
type Server struct {
	Version     string   `json:"version"`
	Port        int      `json:"port"`
	State       string   `json:"state"` // wsrep_local_state_comment
	IsPrimary   bool     `json:"primary"`
	IsReady     bool     `json:"ready"`
	IsReadOnly  bool     `json:"read_only"`
	Mode        string   `json:"wsrep_mode"`
	IDs         IDs      `json:"ids,omitzero"` // zero from a node of 0.3
	UUID        string   `json:"uuid"`
	Seqno       int64    `json:"seqno"`
	Queue       int64    `json:"queue"`             // write-sets that are received, but not applied
	Members     []string `json:"members,omitempty"` // the servers and arbitrators of its last primary view
	CacheSize   int64    `json:"gcache_size"`       // bytes
	Written     int64    `json:"written"`           // bytes that all nodes have written since its start
	Uptime      int64    `json:"uptime"`            // seconds
	OptionFiles []string `json:"-"`                 // from which it has read a variable
	LacksLogs   bool     `json:"-"`                 // it writes no binary logs

	Pulse   *equality.Pulse `json:"-"` // only from holdfast-cluster.service; a report has it beside the server
	HasJobs bool            `json:"-"` // that change tables; only from that service, too
}

// IsSynced reports whether the server is an ordinary member of the primary component.
func (s Server) IsSynced() bool { return s.State == "Synced" && s.IsReady }

// ServerQuery returns a name and a value in each row. These statements also work on a server that is not ready.
const ServerQuery = `SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep%' OR Variable_name = 'Uptime';
SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'port', 'log_bin', 'read_only', 'wsrep_mode', 'wsrep_provider_options',
  '` + IDControl + `', '` + IDStep + `', '` + IDOffset + `');
SELECT DISTINCT 'file', GLOBAL_VALUE_PATH FROM information_schema.SYSTEM_VARIABLES WHERE GLOBAL_VALUE_PATH IS NOT NULL`

// MembersQuery fails on a server that is not ready.
const MembersQuery = `SELECT node_name FROM mysql.wsrep_cluster_members`

// ErrServerDown means that the server of this node does not run.
var ErrServerDown = errors.New("mariadb.service is not active")

// Server reads the state of the server of this node.
func (o *Observation) Server() (Server, error) {
	if !o.Unit(MariaDB).IsActive() {
		return Server{}, ErrServerDown
	}
	var rows, members [][]string
	var err error
	hadMark := o.Stat(nodestate.ReadOnlyFile).Exists
	Together(
		func() { rows, err = o.Query(ServerQuery, quickQuery) },
		func() { members, _ = o.Query(MembersQuery, quickQuery) })
	if err != nil {
		return Server{}, err
	}
	values := map[string]string{}
	var files []string
	for _, row := range rows {
		if value := row[len(row)-1]; row[0] == "file" {
			files = append(files, value)
		} else {
			values[strings.ToLower(row[0])] = value
		}
	}
	s := NewServer(values, members)
	s.IsReadOnly = s.IsReadOnly && !hadMark && !o.Stat(nodestate.ReadOnlyFile).Exists
	s.OptionFiles, s.LacksLogs = files, values["log_bin"] == "OFF"
	return s, nil
}

// NewServer returns the state in the variables of a server, and in the rows of [MembersQuery].
func NewServer(values map[string]string, members [][]string) (s Server) {
	for _, row := range members {
		s.Members = append(s.Members, row[0])
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(values[name], 10, 64) // 0 without Galera
		return n
	}
	s.Version, s.Port, s.IsReadOnly = values["version"], int(number("port")), values["read_only"] != "OFF"
	s.State, s.IsPrimary, s.IsReady = values["wsrep_local_state_comment"], values["wsrep_cluster_status"] == "Primary", values["wsrep_ready"] == "ON"
	s.UUID, s.Seqno, s.Queue = values["wsrep_cluster_state_uuid"], number("wsrep_last_committed"), number("wsrep_local_recv_queue")
	s.Written, s.Uptime, s.Mode = number("wsrep_received_bytes")+number("wsrep_replicated_bytes"), number("uptime"), values["wsrep_mode"]
	s.IDs = NewIDs(values)
	size := options.ParseProvider(values[Provider]).Get("gcache.size")
	if megabytes, hasUnit := settings.Megabytes(size); hasUnit {
		s.CacheSize = int64(megabytes) << 20
	} else {
		s.CacheSize, _ = strconv.ParseInt(size, 10, 64) // 0 without Galera
	}
	return s
}

// Port returns the port for clients in the option files.
func (o *Observation) Port() int {
	variables, _ := o.Variables()              // then the default
	port, _ := strconv.Atoi(variables["port"]) // the same
	return cmp.Or(port, 3306)
}

// Greeting is the first message of a server.
type Greeting struct {
	Release string // the first two numbers of the version, such as 10.11; "" if it refuses this machine
	Code    int    // the error with which it refuses
}

var versionText = regexp.MustCompile(`(\d+\.\d+)\.\d+-MariaDB`)

// Greet reads the greeting of a server. An accepted connection proves nothing: the kernel also accepts one for a
// server that hangs.
func (o *Observation) Greet(address string, port int) (Greeting, error) {
	const size, errorPacket = 40, 0xff
	text, err := o.Connect(address, port, size)
	switch {
	case err != nil:
		return Greeting{}, NoAnswer(address, port)
	case len(text) > 6 && text[4] == errorPacket:
		return Greeting{Code: int(text[5]) | int(text[6])<<8}, nil
	}
	return Greeting{Release: findRelease(text)}, nil
}

// NoAnswer returns the error of a connection to a server that has failed.
func NoAnswer(address string, port int) error {
	return fmt.Errorf("no server answers on %s port %d", address, port)
}

// InstalledRelease returns the first two numbers of the version of the installed server, or "".
func (o *Observation) InstalledRelease() string {
	return findRelease(o.asServer("mariadbd", "--version").Stdout)
}

func findRelease(text string) string { return append(versionText.FindStringSubmatch(text), "", "")[1] }

// PcsdPort is the port of pcs's daemon.
const PcsdPort = 2224

// HasPcsd reports whether pcsd accepts connections at an address.
func (o *Observation) HasPcsd(address string) bool {
	_, err := o.Connect(address, PcsdPort, 0)
	return err == nil
}
