package cluster

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/proxy/wire"
)

// Server is a connection to a node, after its login. It has CLIENT_SESSION_TRACK and CLIENT_DEPRECATE_EOF.
type Server struct {
	*wire.Conn
	origin
	Greeting wire.Greeting
	IsReused bool // an earlier client had the connection
	// The server reports these only when they change, to whichever statement comes next.
	TransactionState, Characteristics string

	cluster   *Cluster
	target    *target
	key       int32
	socket    net.Conn
	salt      []byte // the last challenge of mysql_native_password
	handshake handshake
	sparedAt  time.Time

	isCut, isLost atomic.Bool
	fate          atomic.Uint32
	isDecided     chan struct{}
	onFate        atomic.Pointer[func()]
}

// Cut closes the connection. Any goroutine may call it, and it ends a read or a write that waits.
func (s *Server) Cut() {
	if !s.isCut.Swap(true) {
		s.socket.Close()
		s.cluster.forget(s)
	}
}

// IsLost reports whether either side has closed the connection.
func (s *Server) IsLost() bool { return s.isCut.Load() || s.isLost.Load() }

// Quit closes the connection in the way that the server does not log.
func (s *Server) Quit() {
	s.onFate.Store(nil)
	_ = s.SetDeadline(time.Now().Add(time.Second))
	s.Discard()
	s.AddCommand([]byte{mysql.COM_QUIT})
	_ = s.Flush() // the connection ends either way
	s.Cut()
}

// ParseOK parses the last packet of a result on this connection.
func (s *Server) ParseOK(packet []byte) (wire.OK, error) {
	ok, err := wire.ParseOK(packet)
	for _, change := range ok.Changes {
		switch change.Type {
		case mysql.SESSION_TRACK_TRANSACTION_STATE:
			s.TransactionState = change.Value
		case mysql.SESSION_TRACK_TRANSACTION_CHARACTERISTICS:
			s.Characteristics = change.Value
		}
	}
	return ok, err
}

// Result is the answer to one of the proxy's own statements.
type Result struct {
	wire.OK
	Rows [][]string
}

// Row returns the last row, or nil.
func (r Result) Row() []string {
	if len(r.Rows) == 0 {
		return nil
	}
	return r.Rows[len(r.Rows)-1]
}

// Exec runs a statement. An error of the server has the type *mysql.MyError, and leaves the connection usable.
func (s *Server) Exec(sql string) (Result, error) { return s.Run(wire.Query(sql)) }

// ReadMembership returns Galera's number for the present members of the cluster. The node first catches up, and fails if it
// is not primary.
func (s *Server) ReadMembership() (string, error) {
	result, err := s.Exec("SET STATEMENT wsrep_sync_wait=1 FOR SELECT CAST(MAX(variable_value) AS BINARY) " +
		"FROM information_schema.global_status WHERE variable_name='wsrep_cluster_conf_id' LIMIT 1")
	if err != nil || len(result.Row()) != 1 {
		return "", firstOf(err, wire.ErrMalformed)
	}
	return result.Row()[0], nil
}

// Run sends commands at once, and returns the last result with the rows and changes of all, or the first error. Each
// command runs even if an earlier one fails, so none of them may write.
func (s *Server) Run(commands ...[]byte) (Result, error) {
	for _, command := range commands {
		s.AddCommand(command)
	}
	if err := s.Flush(); err != nil {
		return Result{}, err
	}
	return s.read(len(commands))
}

// read reads the answers to a number of commands.
func (s *Server) read(left int) (Result, error) {
	var all Result
	var refusal error
	for left > 0 {
		end, err := s.readResult(&all.Rows)
		if err != nil {
			return all, firstOf(refusal, err)
		}
		if wire.IsError(end) {
			refusal = firstOf(refusal, wire.ParseError(end))
			left--
			continue
		}
		earlier := all.Changes
		if all.OK, err = s.ParseOK(end); err != nil {
			return all, err
		}
		all.Changes = append(earlier, all.Changes...)
		if all.Status&mysql.SERVER_MORE_RESULTS_EXISTS == 0 {
			left--
		}
	}
	return all, refusal
}

func firstOf(first, second error) error {
	if first != nil {
		return first
	}
	return second
}

// readResult returns the packet that ends a result, and appends its rows.
func (s *Server) readResult(rows *[][]string) ([]byte, error) {
	const limit = 1 << 20
	packet, err := s.ReadChunk(limit)
	if err != nil || len(packet) == 0 || wire.IsError(packet) || packet[0] == mysql.OK_HEADER {
		return packet, err
	}
	columns, err := wire.ParseColumnCount(packet)
	for ; err == nil; columns-- {
		if packet, err = s.ReadChunk(limit); err != nil || wire.IsError(packet) || wire.IsEnd(packet) {
			return packet, err
		}
		if columns <= 0 {
			var row []string
			row, err = wire.ParseRow(packet)
			*rows = append(*rows, row)
		}
	}
	return nil, err
}
