package binlog

import (
	"errors"
	"fmt"
	"time"
)

// Session is what the log has about the session that has run a statement.
type Session struct {
	Database  string   // "" if the statement needs none
	SQLMode   string   // only the modes that change the meaning of quotes
	TimeZone  string   // "" if the statement has not used it
	Invoker   string   // user@host, if the statement depends on it
	Settings  []string // assignments for SET
	ErrorCode int      // of a statement that has failed after some of its work

	Fraction    time.Duration // of the second in which the statement has begun
	IsIdlePhase bool          // the event is a part of a two-phase ALTER TABLE that changes nothing
}

// The variables of a query event, and their flags.
const (
	flagsVariable, modeVariable, counterVariable, charsetVariable, zoneVariable, catalogVariable = 0, 1, 3, 4, 5, 6
	localeVariable, databaseCharsetVariable, tablesVariable, invokerVariable                     = 7, 8, 9, 11
	microsecondsVariable, xidVariable, phaseVariable, collationsVariable                         = 128, 129, 130, 131

	skipsChecks, hasExplicitDefaults, skipsForeignKeys, hasIfExists = 1 << 15, 1 << 24, 1 << 26, 1 << 28
	hasANSIQuotes, hasNoEscapes                                     = 1 << 2, 1 << 20
	startsAlter, commitsAlter, undoesAlter                          = 2, 4, 8
)

// Session decodes the variables of a QueryEvent.
func (e Event) Session() (Session, error) {
	s, c := Session{Database: e.Database, ErrorCode: e.errorCode}, cursor{rest: e.raw}
	set := func(format string, values ...any) { s.Settings = append(s.Settings, fmt.Sprintf(format, values...)) }
	for len(c.rest) > 0 {
		switch c.number(1) {
		case flagsVariable:
			flags := c.number(4)
			set("foreign_key_checks = %t, check_constraint_checks = %t, explicit_defaults_for_timestamp = %t, sql_if_exists = %t",
				flags&skipsForeignKeys == 0, flags&skipsChecks == 0, flags&hasExplicitDefaults != 0, flags&hasIfExists != 0)
		case modeVariable:
			mode := c.number(8)
			if set("sql_mode = %d", mode); mode&hasANSIQuotes != 0 {
				s.SQLMode = "ANSI_QUOTES,"
			}
			if mode&hasNoEscapes != 0 {
				s.SQLMode += "NO_BACKSLASH_ESCAPES"
			}
		case charsetVariable:
			// The log names the character set by a collation, and the server takes only the number of its default one.
			set("character_set_client = (SELECT CHARACTER_SET_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY WHERE ID = %d), "+
				"collation_connection = %d, collation_server = %d", c.number(2), c.number(2), c.number(2))
		case zoneVariable:
			s.TimeZone = c.text()
		case localeVariable:
			set("lc_time_names = %d", c.number(2))
		case invokerVariable:
			if user, host := c.text(), c.text(); host != "" {
				s.Invoker = user + "@" + host
			}
		case microsecondsVariable:
			s.Fraction = time.Duration(c.length(3)) * time.Microsecond
		case phaseVariable:
			phase := c.number(1)
			if s.IsIdlePhase = phase&(startsAlter|undoesAlter) != 0; phase&(commitsAlter|undoesAlter) != 0 {
				c.next(8)
			}
		case catalogVariable:
			c.text()
		case databaseCharsetVariable:
			c.next(2)
		case counterVariable:
			c.next(4)
		case tablesVariable, xidVariable:
			c.next(8)
		case collationsVariable:
			c.next(4 * c.length(1))
		default: // its size is unknown, and the character set can come after it
			return s, errors.New("a statement has a setting that Holdfast does not know")
		}
	}
	return s, c.err
}
