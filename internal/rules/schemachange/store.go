package schemachange

import (
	"encoding/json"
	"fmt"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/commitmark"
)

// JobsTable has a row for each job. Whoever can write it can also write the accounts.
const JobsTable = "mysql.holdfast_jobs"

const jobsTable = `CREATE TABLE IF NOT EXISTS ` + JobsTable + ` (
  id BINARY(8) NOT NULL PRIMARY KEY,
  created DECIMAL(20, 6) NOT NULL,
  expires BIGINT NOT NULL,
  owner VARBINARY(512),
  kind VARBINARY(16) NOT NULL,
  db VARBINARY(192) NOT NULL,
  name VARBINARY(192) NOT NULL,
  indexes VARBINARY(16000) NOT NULL,
  state VARBINARY(16) NOT NULL DEFAULT 'requested',
  progress BLOB NOT NULL DEFAULT '',
  error_number INT NOT NULL DEFAULT 0,
  error_text BLOB NOT NULL DEFAULT '',
  details MEDIUMBLOB NOT NULL DEFAULT '{}',
  beat BIGINT NOT NULL DEFAULT 0
) ENGINE=InnoDB COMMENT='Holdfast: see schema-changes.md'`

const (
	now     = commitmark.Now
	isOwn   = "id = job_id AND owner = " + commitmark.Caller
	begin   = "\nBEGIN\n  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK AND NO CHAIN NO RELEASE; RESIGNAL; END;\n"
	start   = "  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;\n  START TRANSACTION READ WRITE;\n"
	commit  = "  COMMIT AND NO CHAIN NO RELEASE;\n"
	isBuild = "kind <> '" + string(Prepare) + "' AND state NOT IN ('" + string(Requested) + "', '" + string(Ended) + "')"
)

// The procedures of the proxy store names and numbers, and the name of the caller. The service checks the privileges of that name
// before it acts, so a row by itself causes nothing. They must run outside of a transaction.
const (
	requestBody = `(job_id BINARY(8), job_kind VARBINARY(16), job_db VARBINARY(192), job_name VARBINARY(192),
  job_indexes VARBINARY(16000), lease INT) MODIFIES SQL DATA` + begin + start +
		`  IF (SELECT COUNT(id) FROM ` + JobsTable + ` WHERE owner = ` + commitmark.Caller + `) >= 64 THEN
    SIGNAL SQLSTATE '45HF2' SET MESSAGE_TEXT = 'this account has 64 schema changes that have not ended; wait for them';
  END IF;
  INSERT IGNORE INTO ` + JobsTable + ` (id, created, expires, owner, kind, db, name, indexes)
    VALUES (job_id, UNIX_TIMESTAMP(SYSDATE(6)), ` + now + ` + LEAST(lease, 600), ` + commitmark.Caller + `, job_kind, job_db, job_name,
    job_indexes);
` + commit + "END"

	// An owner does not read a job that it has released, so root has aborted it. The owner would request a missing job again.
	readBody = `(job_id BINARY(8), lease INT) MODIFIES SQL DATA` + begin + start +
		`  UPDATE ` + JobsTable + ` SET expires = ` + now + ` + LEAST(lease, 600)
    WHERE ` + isOwn + ` AND expires BETWEEN ` + now + ` AND ` + now + ` + lease * 3 / 4;
  SELECT IF(expires = 0, '` + string(Ended) + `', state), progress, IF(expires = 0, 1317, error_number),
    IF(expires = 0, 'the change was aborted', error_text)
    FROM ` + JobsTable + ` WHERE ` + isOwn + ` AND (expires = 0 OR expires >= ` + now + `) LIMIT 1;
` + commit + "END"

	releaseBody = `(job_id BINARY(8)) MODIFIES SQL DATA` + begin + start +
		`  UPDATE ` + JobsTable + ` SET expires = 0 WHERE ` + isOwn + ";\n" + commit + "END"

	countBody = `() READS SQL DATA SELECT COUNT(id) FROM ` + JobsTable + ` WHERE ` + isBuild + ` LIMIT 1`
)

// InstalledQuery returns 1 if [Statements] have run to their end, and otherwise 0.
const InstalledQuery = "SELECT COUNT(*) = 4 AND EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = 'mysql'" +
	" AND table_name = 'holdfast_jobs') FROM mysql.procs_priv p JOIN mysql.proc r ON r.db = p.Db" +
	" AND r.name = p.Routine_name COLLATE utf8mb3_bin WHERE p.Db = '" + commitmark.Database + "' AND p.User = 'PUBLIC' AND r.name LIKE '%job%'"

// Statements create the table and the procedures. They follow [commitmark.Statements], and run like those.
func Statements() []string {
	statements := []string{jobsTable, "GRANT SELECT (id, expires, owner, kind, state, progress, error_number, error_text), " +
		"INSERT (id, created, expires, owner, kind, db, name, indexes), UPDATE (expires) ON " + JobsTable + " TO " + commitmark.Definer}
	for _, p := range []struct{ name, body string }{
		{"request_job", requestBody}, {"read_job", readBody}, {"release_job", releaseBody}, {"count_jobs", countBody},
	} {
		statements = append(statements, commitmark.CreateProcedure(p.name, p.body)...)
	}
	return statements
}

// CountCall returns the number of jobs that work on any table. Any account can run it, and the three calls of a job.
const CountCall = "CALL " + commitmark.Database + ".count_jobs()"

// RequestCall returns the statement that submits a job. It can be repeated.
func (j Job) RequestCall() string {
	return fmt.Sprintf("CALL %s.request_job(X'%s', '%s', %s, %s, %s, %d)", commitmark.Database, j.ID, j.Kind,
		sqltext.HexText(j.Table.Database), sqltext.HexText(j.Table.Table), hexJSON(j.Indexes), j.Lease())
}

// ReadCall returns the statement that renews the lease of a job, and returns the rows for [Job.Update].
func (j Job) ReadCall() string {
	return fmt.Sprintf("CALL %s.read_job(X'%s', %d)", commitmark.Database, j.ID, j.Lease())
}

// Update reads the result of [Job.ReadCall].
func (j *Job) Update(rows [][]string) {
	if j.IsExpired = len(rows) == 0; !j.IsExpired {
		j.State, j.Progress, j.Failure = State(rows[0][0]), rows[0][1], Failure{int(parseNumber(rows[0][2])), rows[0][3]}
	}
}

// ReleaseCall returns the statement that ends a job. What its last statement has not adopted is undone.
func (j Job) ReleaseCall() string {
	return fmt.Sprintf("CALL %s.release_job(X'%s')", commitmark.Database, j.ID)
}

// JobsQuery returns the rows for [ParseJobs], the oldest first. It and the statements below are for root.
const JobsQuery = "SELECT LOWER(HEX(id)), kind, db, name, owner, owner IS NOT NULL, indexes, state, expires < " + now +
	", progress, error_number, error_text, details FROM " + JobsTable + " ORDER BY created, id"

// LocalTablesQuery returns the database and the name of each table whose indexes may differ between the nodes because of a job.
const LocalTablesQuery = "SELECT db, name FROM " + JobsTable + " WHERE kind = '" + string(AddIndexes) + "' AND " + isBuild

// ParseJobs reads the rows of [JobsQuery]. Any account can submit a job, so its indexes may be missing.
func ParseJobs(rows [][]string) (jobs []Job) {
	for _, r := range rows {
		j := Job{
			ID: r[0], Kind: Kind(r[1]), Table: sqltext.TableName{Database: r[2], Table: r[3]}, Owner: r[4], IsOwned: r[5] == "1",
			State: State(r[7]), IsExpired: r[8] == "1", Progress: r[9], Failure: Failure{int(parseNumber(r[10])), r[11]},
		}
		if json.Unmarshal([]byte(r[6]), &j.Indexes) != nil {
			j.Indexes = nil
		}
		_ = json.Unmarshal([]byte(r[12]), &j.Details) // then it is of no cluster, and is undone
		jobs = append(jobs, j)
	}
	return jobs
}

// InsertStatement submits a job of root, which lasts for some seconds. It can be repeated.
func (j Job) InsertStatement(seconds int) string {
	return fmt.Sprintf("INSERT IGNORE INTO %s (id, created, expires, kind, db, name, indexes, details) VALUES (X'%s', "+
		"UNIX_TIMESTAMP(SYSDATE(6)), %s + %d, '%s', %s, %s, %s, %s)", JobsTable, j.ID, now, seconds, j.Kind,
		sqltext.HexText(j.Table.Database), sqltext.HexText(j.Table.Table), hexJSON(j.Indexes), hexJSON(j.Details))
}

// UpdateStatement stores what the service has changed in a job, unless another node has done so since it was read.
func (j Job) UpdateStatement(read Job) string {
	assignments := []string{
		"state = " + sqltext.HexText(string(j.State)), "progress = " + sqltext.HexText(j.Progress), "indexes = " + hexJSON(j.Indexes),
		fmt.Sprint("error_number = ", j.Failure.Number), "error_text = " + sqltext.HexText(j.Failure.Text),
		"details = " + hexJSON(j.Details),
	}
	return j.update(strings.Join(assignments, ", ")) + " AND state = " + sqltext.HexText(string(read.State)) +
		" AND progress = " + sqltext.HexText(read.Progress)
}

// ExpireStatement lets a job last for some more seconds; with 0 seconds, it releases the job.
func (j Job) ExpireStatement(seconds int) string {
	if seconds == 0 {
		return j.update("expires = 0")
	}
	return j.update(fmt.Sprint("expires = ", now, " + ", seconds))
}

// BeatStatement makes one write-set.
func (j Job) BeatStatement() string { return j.update("beat = beat + 1") }

// DeleteStatement removes the row of a job.
func (j Job) DeleteStatement() string {
	return fmt.Sprintf("DELETE FROM %s WHERE id = X'%s'", JobsTable, j.ID)
}

func (j Job) update(assignments string) string {
	return fmt.Sprintf("UPDATE %s SET %s WHERE id = X'%s'", JobsTable, assignments, j.ID)
}
