package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb"
)

// LogInAsOwner implements [state.Source].
func (Machine) LogInAsOwner(socket string, timeout time.Duration) (user string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var conn *mariadb.Conn
	owner, err := mariadb.OwnerLogin(socket)
	if err == nil {
		conn, err = owner.Connect(ctx)
	}
	switch {
	case errors.Is(err, mariadb.ErrOSUser):
		return owner.User, fmt.Errorf("%w (%w)", state.ErrOSUser, err)
	case err != nil:
		return owner.User, state.QueryError{Code: mariadb.Number(err), Text: err.Error()}
	}
	conn.Close()
	return owner.User, nil
}
