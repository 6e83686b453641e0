package compare

import (
	"context"

	"holdfast/backup/server"
	"holdfast/internal/system/mariadb"
)

// readAll reads each object, all in one session. What the server refuses becomes the failure of that object.
func readAll(ctx context.Context, c server.Client, objects []object, read func(*mariadb.Conn, object) (reading, error)) (map[object]reading, error) {
	readings := make(map[object]reading, len(objects))
	return readings, c.WithSession(ctx, func(conn *mariadb.Conn) error {
		for _, o := range objects {
			switch r, err := read(conn, o); {
			case conn.IsRefusal(ctx, err):
				readings[o] = reading{failure: printable(err.Error())}
			case err != nil:
				return err
			default:
				readings[o] = r
			}
		}
		return nil
	})
}
