package host

import (
	"context"

	"holdfast/cluster/state"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// RunQuery implements [state.Source].
func (Machine) RunQuery(q state.Query) ([][]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), q.Timeout)
	defer cancel()
	var rows [][]string
	conn, err := logIn(ctx, q.OwnerOf)
	if err == nil {
		defer conn.Close()
		rows, err = conn.Query(ctx, sqltext.Statements(q.Statements)...)
	}
	if err != nil && ctx.Err() != nil {
		return nil, state.ErrSilent
	}
	return rows, err
}

// logIn logs in as the owner of a socket, or without one as root.
func logIn(ctx context.Context, socket string) (*mariadb.Conn, error) {
	if socket == "" {
		return mariadb.Client{}.LogIn(ctx)
	}
	owner, err := mariadb.OwnerLogin(socket)
	if err != nil {
		return nil, err
	}
	return owner.Connect(ctx)
}
