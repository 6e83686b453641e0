package catalog

import (
	"fmt"
	"time"
)

// FormatTime returns a time for a message. Its zone tells the two hours apart that have the same
// name when summer time ends.
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return "unknown"
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}

// FormatCount returns a number with a noun for a message.
func FormatCount[N int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
