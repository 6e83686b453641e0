package scratch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// threadError removes from an error of the replication thread the statement, which the caller has in
// full, and positions, which are those of the relay log.
func threadError(text string) string {
	if match := regexp.MustCompile(`(?s)^Error '(.*?)' on query\. Default database: `).FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return regexp.MustCompile(`(, Error_code: \d+)?; (handler error|the event's master log) .*`).ReplaceAllString(text, "")
}

// explain returns a *StatementError if err is the fault of the transaction at an offset. Otherwise the
// same transaction may succeed another time, and it returns err.
func (p player) explain(err error, offset int64) error {
	var answer *mariadb.Error
	if !errors.As(err, &answer) {
		return err
	}
	// Out of disk, memory, files or threads; interrupted; the relay log or its position cannot be read or written.
	circumstances := []int{3, 5, 23, 1021, 1026, 1037, 1038, 1041, 1053, 1114, 1135, 1317, 1593, 1594, 1927, 1942}
	systemError := regexp.MustCompile(`(?i)(errno|errcode|error):? (5|12|23|24|27|28|122|135) "`)
	if slices.Contains(circumstances, answer.Number) || systemError.MatchString(answer.Message) {
		return err
	}
	message := fmt.Sprintf("ERROR %d: %s", answer.Number, strings.Join(strings.Fields(answer.Message), " "))
	return &StatementError{File: p.file, Offset: offset, Message: message, code: answer.Number}
}

// installPlugin installs a plugin that a statement needs, and reports whether it has done so. The binary
// logs do not have INSTALL SONAME, so a plugin that is newer than the backup shows only in this way.
func (p player) installPlugin(ctx context.Context, refused *StatementError) bool {
	const unknownEngine, pluginNotLoaded, unknownType = 1286, 1524, 4161
	name := regexp.MustCompile(`'(\w+)'`).FindStringSubmatch(refused.Message)
	if name == nil || !slices.Contains([]int{unknownEngine, pluginNotLoaded, unknownType}, refused.code) {
		return false
	}
	// Of two libraries for FEDERATED, the usual one is ha_federatedx.
	library, err := p.session.Query(ctx, "SELECT MAX(PLUGIN_LIBRARY) FROM information_schema.ALL_PLUGINS WHERE PLUGIN_NAME = "+sqltext.QuoteText(name[1])+
		" HAVING MIN(PLUGIN_STATUS = 'NOT INSTALLED')")
	return err == nil && len(library) > 0 && p.session.Exec(ctx, "INSTALL SONAME "+sqltext.QuoteText(library[0][0])) == nil
}

// repeatWithSetting repeats a transaction that has failed although the data are right, with a setting under
// which it succeeds. It returns refused if the transaction has failed for another reason. Each setting would
// change other statements, so it applies to this transaction only.
func (p player) repeatWithSetting(ctx context.Context, r relay, refused *StatementError) error {
	remote, err := p.session.Query(ctx, "SELECT GROUP_CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES WHERE NOT "+hasLocalRows)
	if err != nil {
		return err
	}
	const cannotCreateTable, unknownTable, unknownSequence = 1005, 1051, 4091
	var set, reset string
	switch {
	case slices.ContainsFunc(strings.Split(remote[0][0], ","), func(table string) bool { return strings.Contains(refused.Message, " event on table "+table+";") }):
		// The rows belong to another server.
		set, reset = "holdfast.replicate_ignore_table = "+sqltext.QuoteText(remote[0][0]), "holdfast.replicate_ignore_table = ''"
	case refused.code == cannotCreateTable:
		// The directory of a partition; see rebuildMovedTables. Only this mode is not taken from the log.
		set, reset = "sql_mode = 'NO_DIR_IN_CREATE'", "sql_mode = DEFAULT"
	case refused.code == unknownTable, refused.code == unknownSequence:
		// A DROP that has found only some of its tables is logged with all of them, and without its error.
		set, reset = "slave_ddl_exec_mode = IDEMPOTENT", "slave_ddl_exec_mode = STRICT"
	default:
		return refused
	}
	if next := slices.IndexFunc(r.starts, func(s start) bool { return s.inLog > refused.Offset }); next >= 0 {
		r.size = r.starts[next].inRelay
	}
	if err := p.session.Exec(ctx, "SET GLOBAL "+set); err != nil {
		return err
	}
	return cmp.Or(p.runThread(ctx, r), p.session.Exec(ctx, "SET GLOBAL "+reset))
}
