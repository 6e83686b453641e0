package state

import (
	"fmt"
	"path"
	"strconv"

	"holdfast/internal/rules/gtid"
)

// LogFiles names the binary logs of a server.
type LogFiles struct {
	Index, Datadir string
	Domain         uint32            // of the transactions of the cluster
	KeyVariables   map[string]string // name the key file of encrypted logs
}

// GTIDs is how a node has numbered one transaction.
type GTIDs struct {
	Error       string `json:"error,omitempty"`     // why the answer is incomplete
	LogName     string `json:"log_name,omitempty"`  // "": the server has no binary logs
	IsOwnCount  bool   `json:"own_count,omitempty"` // its options do not give it the GTIDs of the cluster
	HasReplicas bool   `json:"replicas,omitempty"`
	Number      uint64 `json:"number,omitempty"`
	Seqno       int64  `json:"seqno,omitempty"` // 0: the logs have no transaction up to the one in the question
}

const gtidQuestion = "gtid %d"

// GTIDAt asks for the last transaction up to a seqno.
func GTIDAt(seqno int64) Question { return Question(fmt.Sprintf(gtidQuestion, seqno)) }

func (q Question) gtidSeqno() (seqno int64, isAsked bool) {
	_, err := fmt.Sscanf(string(q), gtidQuestion, &seqno)
	return seqno, err == nil
}

// GTIDsQuery returns one row about the binary logs.
const GTIDsQuery = `SELECT @@log_bin_basename, @@log_bin_index, @@datadir, @@wsrep_gtid_domain_id,
 @@wsrep_gtid_mode AND @@log_slave_updates AND @@global.gtid_domain_id <> @@wsrep_gtid_domain_id,
 (SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND CONCAT('mysql.', TABLE_NAME) = '` + gtid.Table + `')`

func (o *Observation) gtids(seqno int64) *GTIDs {
	if !o.Unit(MariaDB).IsActive() {
		return &GTIDs{Error: ErrServerDown.Error()}
	}
	rows, err := o.Query(GTIDsQuery, quickQuery)
	if err != nil {
		return &GTIDs{Error: err.Error()}
	}
	if len(rows) != 1 || len(rows[0]) != 6 {
		return &GTIDs{Error: fmt.Sprint("the server has answered ", rows)}
	}
	row := rows[0]
	g := GTIDs{HasReplicas: row[5] != "0"}
	if row[0] == "" {
		return &g
	}
	if g.LogName, g.IsOwnCount = path.Base(row[0]), row[4] != "1"; g.IsOwnCount {
		return &g
	}
	domain, _ := strconv.ParseUint(row[3], 10, 32) // the server allows no other value
	found, err := o.FindTransaction(LogFiles{Index: row[1], Datadir: row[2], Domain: uint32(domain), KeyVariables: o.keyVariables()}, seqno)
	if g.Number, g.Seqno = found.Number, found.Seqno; err != nil {
		g.Error = err.Error()
	}
	return &g
}

// KeysQuery returns the names and values of the variables that name the key file of the server.
const KeysQuery = "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('datadir', 'file_key_management_filename', 'file_key_management_filekey')"

func (o *Observation) keyVariables() map[string]string {
	rows, _ := o.Query(KeysQuery, quickQuery) // then encrypted logs cannot be read, which has its own message
	variables := map[string]string{}
	for _, row := range rows {
		variables[row[0]] = row[len(row)-1]
	}
	return variables
}
