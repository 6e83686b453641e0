package cluster

import (
	"errors"

	"github.com/go-mysql-org/go-mysql/mysql"
)

// Code returns the number of an error of the server, and 0 for any other.
func Code(err error) uint16 {
	if e, ok := errors.AsType[*mysql.MyError](err); ok {
		return e.Code
	}
	return 0
}

// IsCrowded reports whether a login has failed at a limit of connections.
func IsCrowded(err error) bool {
	code := Code(err)
	return code == mysql.ER_CON_COUNT_ERROR || code == mysql.ER_TOO_MANY_USER_CONNECTIONS || code == mysql.ER_USER_LIMIT_REACHED
}

// IsConflict reports whether an error has rolled the transaction back.
func IsConflict(code uint16) bool {
	return code == mysql.ER_LOCK_DEADLOCK || code == mysql.ER_CHECKREAD
}

// IsLeaving reports whether an error can come from a node that no longer serves the session.
func IsLeaving(code uint16) bool {
	switch code {
	case ConnectionKilled, mysql.ER_SERVER_SHUTDOWN, mysql.ER_UNKNOWN_COM_ERROR, mysql.ER_ERROR_DURING_COMMIT:
		return true
	}
	return false
}

// ConnectionKilled is MariaDB's own error for the end of a connection.
const ConnectionKilled = 1927

// IsTransient reports whether another attempt can succeed after an error of the server.
func IsTransient(err error) bool {
	switch code := Code(err); code {
	case mysql.ER_LOCK_WAIT_TIMEOUT, mysql.ER_QUERY_INTERRUPTED, mysql.ER_NET_READ_ERROR, mysql.ER_NET_READ_INTERRUPTED:
		return true
	default:
		return IsLeaving(code) || IsConflict(code)
	}
}
