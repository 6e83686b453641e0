// Package movesignal has the value with which a node tells holdfast-proxy that Holdfast ends the sessions of its server.
// Without it, the proxy could not tell a planned move from the KILL of an administrator, which it must not hide.
//
// The value is in a global variable of the server. Any account can read it, only an administrator can set it, and it needs
// neither a disk nor the other nodes. A node sets [Leaving] before the first kill of a move, and a new value of [Serving]
// after the last one. So a session is lost to a move if the value is Leaving, or if it has changed since the login.
package movesignal

import (
	"crypto/rand"
	"strings"
)

// Variable holds the signal. Galera 4 ignores it.
const Variable = "wsrep_dbug_option"

// Signal is a value of [Variable].
type Signal string

// Leaving means that the node is ending the sessions of all clients.
const Leaving Signal = "holdfast leaving"

const servingPrefix = "holdfast serving "

// Serving returns a signal that no server has had before.
func Serving() Signal { return Signal(servingPrefix + rand.Text()) }

// IsServing reports whether the node will set [Leaving] before it ends a session. A node of release 0.3 sets no signal.
func (s Signal) IsServing() bool { return strings.HasPrefix(string(s), servingPrefix) }

// Statement returns the SQL that sets a signal of this package.
func (s Signal) Statement() string { return "SET GLOBAL " + Variable + "='" + string(s) + "'" }
