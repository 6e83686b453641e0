package statetest

import (
	"cmp"
	"time"

	"holdfast/cluster/state"
)

// OwnerLogin is the key of [Machine.Results] for the login of the agents, which succeeds by default. Stdout is the account.
const OwnerLogin = "the login of the socket's owner"

// LogInAsOwner implements [state.Source].
func (m *Machine) LogInAsOwner(string, time.Duration) (user string, err error) {
	r := m.Results[OwnerLogin]
	user, r.Stdout = cmp.Or(r.Stdout, "mysql"), ""
	switch {
	case r.OK():
		return user, nil
	case r.Stderr == state.ErrOSUser.Error():
		return "", state.ErrOSUser
	}
	return user, state.NewQueryError(r)
}
