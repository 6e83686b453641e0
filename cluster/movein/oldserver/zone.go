package oldserver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/system/mariadb"
)

// TranslateZone returns the name that a time zone of the old server has in the cluster. If SYSTEM means another zone there,
// the result is the old server's offset at a time, because a server does not know the name of its system's zone.
// isExact is false if that offset changes with the season.
func TranslateZone(ctx context.Context, old, cluster *mariadb.Conn, zone string, at time.Time) (name string, isExact bool, err error) {
	if zone != "SYSTEM" {
		return zone, true, nil
	}
	const halfYear = 182 * 24 * time.Hour // shows summer time
	offset := func(at time.Time) string {
		return fmt.Sprintf("TIME_FORMAT(TIMEDIFF(CONVERT_TZ('%[1]s', '+00:00', 'SYSTEM'), '%[1]s'), '%%H:%%i')", at.UTC().Format(time.DateTime))
	}
	query := "SELECT " + offset(at) + ", " + offset(at.Add(halfYear))
	theirs, oldError := old.Query(ctx, query)
	ours, err := cluster.Query(ctx, query)
	if err := cmp.Or(oldError, err); err != nil || slices.Equal(theirs[0], ours[0]) {
		return zone, true, err
	}
	return strings.Replace("+"+theirs[0][0], "+-", "-", 1), theirs[0][0] == theirs[0][1], nil
}
