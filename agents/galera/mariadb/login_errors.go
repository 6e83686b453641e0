package mariadb

import (
	"errors"

	"github.com/go-sql-driver/mysql"
)

// errOSUser means that the agent cannot connect as another OS user.
var errOSUser = errors.New("the agent cannot switch to the server's OS user to log in to MariaDB")

// Error numbers of the server (sql/share/errmsg-utf8.txt).
const (
	errTooManyConnections     = 1040 // ER_CON_COUNT_ERROR
	errAccessDenied           = 1045 // ER_ACCESS_DENIED_ERROR
	errTableDenied            = 1142 // ER_TABLEACCESS_DENIED_ERROR
	errInitConnect            = 1184 // ER_NEW_ABORTING_CONNECTION: init_connect failed
	errUserConnections        = 1203 // ER_TOO_MANY_USER_CONNECTIONS
	errUserLimit              = 1226 // ER_USER_LIMIT_REACHED
	errPrivilegeMissing       = 1227 // ER_SPECIFIC_ACCESS_DENIED_ERROR
	errAuthenticationMode     = 1251 // ER_NOT_SUPPORTED_AUTH_MODE
	errSecureAuthentication   = 1275 // ER_SERVER_IS_IN_SECURE_AUTH_MODE
	errPluginNotLoaded        = 1524 // ER_PLUGIN_IS_NOT_LOADED
	errAccessDeniedNoPassword = 1698 // ER_ACCESS_DENIED_NO_PASSWORD_ERROR
	errPasswordExpired        = 1820 // ER_MUST_CHANGE_PASSWORD
	errPasswordExpiredLogin   = 1862 // ER_MUST_CHANGE_PASSWORD_LOGIN
	errUserBlocked            = 4150 // ER_USER_IS_BLOCKED
	errAccountLocked          = 4151 // ER_ACCOUNT_HAS_BEEN_LOCKED
)

// isAccountError reports whether the server answered and refused the account. All other errors
// count as failures of the server.
func isAccountError(err error) bool {
	var answer *mysql.MySQLError
	if !errors.As(err, &answer) {
		return errors.Is(err, mysql.ErrUnknownPlugin) || errors.Is(err, mysql.ErrNativePassword) ||
			errors.Is(err, mysql.ErrOldPassword) || errors.Is(err, mysql.ErrCleartextPassword)
	}
	switch answer.Number {
	case errAccessDenied, errAccessDeniedNoPassword, errTableDenied, errPrivilegeMissing, errInitConnect,
		errUserConnections, errUserLimit, errAuthenticationMode, errSecureAuthentication, errPluginNotLoaded,
		errPasswordExpired, errPasswordExpiredLogin, errUserBlocked, errAccountLocked:
		return true
	}
	return false
}

// needsOtherLogin reports whether the agent must try another login, because err does not prove a
// failure of the server. Over TCP this is so for every error but ErrBusy: the name service, a
// firewall or bind_address can cause it.
func (l login) needsOtherLogin(err error) bool {
	switch {
	case err == nil, errors.Is(err, ErrBusy):
		return false
	case l.tcp != "":
		return true
	}
	return isAccountError(err) || errors.Is(err, errOSUser)
}

// provesServerRuns reports whether err is an answer of the local server.
func (l login) provesServerRuns(err error) bool { return l.tcp == "" && isAccountError(err) }

// remedy returns the message that explains how to repair the login, which failed with err.
// Pacemaker shows 127 characters of it. GRANT also creates a missing account, keeps the privileges
// of an existing one, and is replicated.
func (l login) remedy(err error) string {
	var answer *mysql.MySQLError
	if !errors.As(err, &answer) {
		answer = &mysql.MySQLError{}
	}
	refused := "login as " + l.user + " refused"
	account := "'" + l.user + "'@'localhost'"
	switch {
	case errors.Is(err, errOSUser):
		return err.Error()
	case l.tcp != "":
		return "cannot log in on " + l.tcp + "; delete MYSQL_HOST from " + clustercheckFile()
	}
	switch answer.Number {
	case errAccountLocked:
		return refused + "; run: ALTER USER " + account + " ACCOUNT UNLOCK"
	case errUserBlocked:
		return refused + "; run: FLUSH PRIVILEGES"
	case errInitConnect: // accounts with this privilege skip init_connect
		return refused + " (init_connect); run: GRANT CONNECTION ADMIN ON *.* TO " + account
	case errUserConnections, errUserLimit, errPluginNotLoaded:
		return refused + ": " + answer.Message
	}
	switch {
	case l.osUser != "":
		return refused + "; run: GRANT USAGE ON *.* TO " + account + " IDENTIFIED VIA unix_socket REQUIRE NONE"
	case l.password == "":
		return refused + " without a password; set MYSQL_PASSWORD in " + clustercheckFile()
	}
	return refused + "; run: GRANT USAGE ON *.* TO " + account + " IDENTIFIED BY 'PASSWORD' REQUIRE NONE"
}
