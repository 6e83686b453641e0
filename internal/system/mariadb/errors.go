package mariadb

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/go-sql-driver/mysql"
)

// Errors that are no answer of the server.
var (
	// ErrNoServer means that no server listens.
	ErrNoServer = errors.New("no server listens on the socket")
	// ErrOSUser means that this process cannot act as the OS user of a login.
	ErrOSUser = errors.New("cannot connect as the OS user")
	// ErrLost means that the connection has ended. The server may have run the statement.
	ErrLost = errors.New("the connection to the server is lost")
)

// Error is the server's refusal of a login or a statement.
type Error struct {
	Number  int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("error %d: %s", e.Number, e.Message) }

// Number returns the number of the [*Error] in err; 0 if the server has not refused anything.
func Number(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Number
	}
	return 0
}

// Error numbers of the server (sql/share/errmsg-utf8.txt).
const (
	TooManyConnections     = 1040 // ER_CON_COUNT_ERROR
	AccessDenied           = 1045 // ER_ACCESS_DENIED_ERROR
	HostDenied             = 1130 // ER_HOST_NOT_PRIVILEGED
	TableDenied            = 1142 // ER_TABLEACCESS_DENIED_ERROR
	NoSuchTable            = 1146 // ER_NO_SUCH_TABLE
	InitConnectFailed      = 1184 // ER_NEW_ABORTING_CONNECTION
	TooManyUserConnections = 1203 // ER_TOO_MANY_USER_CONNECTIONS
	Deadlock               = 1213 // ER_LOCK_DEADLOCK; also a conflict with a write on another node
	UserLimitReached       = 1226 // ER_USER_LIMIT_REACHED
	PrivilegeMissing       = 1227 // ER_SPECIFIC_ACCESS_DENIED_ERROR
	PluginNotSupported     = 1251 // ER_NOT_SUPPORTED_AUTH_MODE; also if this client lacks the plugin of the account
	OldPasswordDenied      = 1275 // ER_SERVER_IS_IN_SECURE_AUTH_MODE
	PluginNotLoaded        = 1524 // ER_PLUGIN_IS_NOT_LOADED
	AccessDeniedNoPassword = 1698 // ER_ACCESS_DENIED_NO_PASSWORD_ERROR
	PasswordExpired        = 1820 // ER_MUST_CHANGE_PASSWORD
	PasswordExpiredAtLogin = 1862 // ER_MUST_CHANGE_PASSWORD_LOGIN
	UserBlocked            = 4150 // ER_USER_IS_BLOCKED
	AccountLocked          = 4151 // ER_ACCOUNT_HAS_BEEN_LOCKED
)

// translate replaces an error of the driver with that of this package.
func translate(err error) error {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return &Error{Number: int(refusal.Number), Message: refusal.Message}
	}
	if errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn) {
		return ErrLost
	}
	return err
}

// translateLogin is translate for an error of a login.
func translateLogin(err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w: %w", ErrNoServer, err)
	case errors.Is(err, mysql.ErrUnknownPlugin), errors.Is(err, mysql.ErrOldPassword), errors.Is(err, mysql.ErrCleartextPassword):
		return &Error{Number: PluginNotSupported, Message: "the account must begin with the plugin unix_socket, mysql_native_password, ed25519 or parsec"}
	}
	return translate(err)
}
