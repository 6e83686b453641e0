package mariadb

import (
	"os"

	"holdfast/internal/rules/nodestate"
)

// HasReadOnlyMark reports whether [nodestate.ReadOnlyFile] exists. It is written before read_only is set, and deleted after that
// has ended. So the value is the operator's only if the file is missing both before and after a query.
func HasReadOnlyMark() bool {
	_, err := os.Stat(nodestate.ReadOnlyFile)
	return err == nil
}
