package state

import "errors"

// ErrOSUser means that this program cannot act as the OS user that owns the socket of the server. Nor can the agents.
var ErrOSUser = errors.New("the OS user that owns the socket is unknown, or root cannot act as it")

// LogInAsAgents logs in as the agents do when they move a floating IP, and returns the name of their account.
func (o *Observation) LogInAsAgents() (user string, err error) {
	return o.LogInAsOwner(o.Socket(), quickQuery)
}
