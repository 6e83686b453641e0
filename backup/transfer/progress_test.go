package transfer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/base/sqltext"
)

// TestProgress: rows are written for twelve seconds, and then the cluster hangs.
func TestProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		printf := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
		err := withProgress(t.Context(), printf, func(ctx context.Context, p *progress) error {
			p.begin(2, 7, &object{target: sqltext.TableName{Database: "shop", Table: "orders"}})
			for range 4 {
				p.copied([][]byte{nil, make([]byte, 1<<20)})
				time.Sleep(4 * time.Second)
			}
			<-ctx.Done()
			return context.Cause(ctx)
		})
		const table = "table 2 of 7, shop.orders: "
		if want := []string{table + "2 rows, 2 MB", table + "3 rows, 3 MB", table + "4 rows, 4 MB"}; !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
		if err == nil || !strings.Contains(err.Error(), "no row was written for 30m") {
			t.Errorf("got the error %v", err)
		}
	})
}
