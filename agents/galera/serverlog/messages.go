package serverlog

import (
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/system/mariadb"
)

// consequentialErrors returns the first words of errors that the server logs only as a consequence
// of an earlier one.
func consequentialErrors() []string {
	return []string{
		"Aborting",
		"Failed to initialize plugins",
		"Plugin 'InnoDB' init function returned error",
		"Plugin 'InnoDB' registration as a STORAGE ENGINE failed",
		"Unknown/unsupported storage engine: InnoDB",
	}
}

// FirstError returns the first error in a server's log, which is the reason why the server
// ended; "" if there is none.
func FirstError(log string) string {
	if remedy := MissingBinaryLog(log); remedy != "" {
		return remedy
	}
	for line := range strings.Lines(log) {
		if cause := serverErrorText(strings.TrimSpace(line)); cause != "" {
			return cause
		}
	}
	return ""
}

// MissingBinaryLog returns a message with the remedy if the server has ended because the index of its binary logs names a
// file that was deleted (open_binlog in sql/log.cc); otherwise "". The agent deletes no index by itself: the files may have
// the last writes of the node, and may only have been moved.
func MissingBinaryLog(log string) string {
	found := regexp.MustCompile(`\[ERROR\] Failed to open log \(file '(.+)\.\d+', errno 2\)`).FindStringSubmatch(log)
	if found == nil || !strings.Contains(log, "Can't init tc log") {
		return ""
	}
	index, isRelative := strings.CutPrefix(found[1]+".index", "./")
	if isRelative {
		index += " in datadir"
	}
	return "binary logs are missing; restore them, or if they are lost, delete " + index
}

// serverErrorText returns the message of a log line that reports an error; "" for other lines and
// for consequentialErrors.
func serverErrorText(line string) string {
	// Before the server opens its log, its errors have no "[ERROR]".
	for _, start := range []string{"Could not open required defaults file:", "error: Found option without preceding group"} {
		if strings.HasPrefix(line, start) {
			return line
		}
	}
	_, text, ok := strings.Cut(line, "[ERROR] ")
	if !ok {
		return ""
	}
	for _, c := range consequentialErrors() {
		if strings.HasPrefix(text, c) {
			return ""
		}
	}
	for _, prefix := range []string{mariadb.DefaultBinary + ": ", "mariadbd: ", "WSREP: "} {
		text = strings.TrimPrefix(text, prefix)
	}
	return trimSourceLocation(text)
}

// trimSourceLocation removes the prefix "file:function():line: " of Galera's messages.
func trimSourceLocation(text string) string {
	if _, rest, ok := strings.Cut(text, "():"); ok && strings.HasPrefix(text, "./") {
		if _, message, ok := strings.Cut(rest, ": "); ok {
			return message
		}
	}
	return text
}

// hasIOError reports whether an applier has logged the number of an error of its disk: ER_DISK_FULL, ER_ERROR_ON_READ,
// ER_ERROR_ON_WRITE, ER_RECORD_FILE_FULL, or the errno EIO, ENOSPC, EROFS or EDQUOT. No status variable has the
// reason of a vote.
func hasIOError(log string) bool {
	return regexp.MustCompile(`(?i)\[ERROR\] Slave SQL: .*(error_code: (1021|1024|1026|1114)|(errno:|errcode:|got error) (5|28|30|122))\b`).MatchString(log)
}

// hasLostVoteOnDDL reports whether the last vote was lost for errors that rows cannot cause: a missing privilege, a time limit,
// a temporary file, a table that the session has not locked, or its system_versioning_alter_history.
func hasLostVoteOnDDL(log string) bool {
	onlyOfDDL := regexp.MustCompile(`^( Error_code: (1044|1142|1143|1227|1370|1419|1698|1969|1878|1099|1100|1192|4119);)+$`)
	return hasLostVote(log) && onlyOfDDL.MatchString(lastVote(log))
}

// lastVote returns the errors of the last vote. All members log them, also one that has applied the write-set without any.
func lastVote(log string) string {
	votes := regexp.MustCompile(`(?m)^[-\d :]+\[Note\] WSREP: Member .* initiates vote on [-0-9a-f]+:\d+,[0-9a-f]+: (.*)`)
	if all := votes.FindAllStringSubmatch(log, -1); len(all) > 0 {
		return all[len(all)-1][1]
	}
	return ""
}

// orderErrorOfLostVote returns the error of a lost vote if it is one of a foreign key or of a lock; otherwise 0. Galera does
// not see each dependency through a foreign key, and then applies the write-sets in parallel. A missing or duplicate row
// does not count, because different data are its usual cause. Nor does DDL, which no other applier runs beside.
func orderErrorOfLostVote(log string) int {
	found := regexp.MustCompile(`Error_code: (1451|1452|1216|1217|1761|1762|1205|1213);`).FindStringSubmatch(lastVote(log))
	if found == nil || !hasLostVote(log) ||
		regexp.MustCompile(`Slave SQL: Error '.*' on query\..*error code: `+found[1]).MatchString(log) {
		return 0
	}
	code, _ := strconv.Atoi(found[1]) // it has only digits
	return code
}

// hasLostVote reports whether a log has Galera's message of a lost vote, after a failed or a successful write
// (process_apply_error and process_vote in galera/src/replicator_smm.cpp).
func hasLostVote(log string) bool {
	return strings.Contains(log, "Inconsistent by consensus") || strings.Contains(log, "is inconsistent with group")
}
