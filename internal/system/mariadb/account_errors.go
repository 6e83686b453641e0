package mariadb

import "errors"

// isAccountError reports whether the server answered and refused the account. All other errors
// count as failures of the server.
func isAccountError(err error) bool {
	switch Number(err) {
	case AccessDenied, AccessDeniedNoPassword, TableDenied, PrivilegeMissing, InitConnectFailed,
		TooManyUserConnections, UserLimitReached, PluginNotSupported, OldPasswordDenied, PluginNotLoaded,
		PasswordExpired, PasswordExpiredAtLogin, UserBlocked, AccountLocked:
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
	return isAccountError(err) || errors.Is(err, ErrOSUser)
}

// provesServerRuns reports whether err is an answer of the local server.
func (l login) provesServerRuns(err error) bool { return l.tcp == "" && isAccountError(err) }

// remedy returns the message that explains how to repair the login, which failed with err.
// Pacemaker shows 127 characters of it. GRANT also creates a missing account, keeps the privileges
// of an existing one, and is replicated.
func (l login) remedy(err error) string {
	answer := &Error{}
	_ = errors.As(err, &answer) // another error has no number
	refused := "login as " + l.user + " refused"
	account := "'" + l.user + "'@'localhost'"
	switch {
	case errors.Is(err, ErrOSUser):
		return err.Error()
	case l.tcp != "":
		return "cannot log in on " + l.tcp + "; delete MYSQL_HOST from " + clustercheckFile()
	}
	switch answer.Number {
	case AccountLocked:
		return refused + "; run: ALTER USER " + account + " ACCOUNT UNLOCK"
	case UserBlocked:
		return refused + "; run: FLUSH PRIVILEGES"
	case InitConnectFailed: // accounts with this privilege skip init_connect
		return refused + " (init_connect); run: GRANT CONNECTION ADMIN ON *.* TO " + account
	case TooManyUserConnections, UserLimitReached, PluginNotLoaded:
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
