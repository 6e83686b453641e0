package catalog

import (
	"fmt"
	"regexp"
	"strings"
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

// FormatList returns names for a message and a tag, which must stay short.
func FormatList(names []string) string {
	const limit = 20
	text := strings.Join(names[:min(limit, len(names))], ", ")
	if len(names) > limit {
		text += fmt.Sprintf(", and %d more", len(names)-limit)
	}
	return text
}

// ParseList returns the names in a result of FormatList, and whether these are all.
func ParseList(text string) (names []string, isWhole bool) {
	named := regexp.MustCompile(`, and \d+ more$`).ReplaceAllString(text, "")
	return strings.Split(named, ", "), named == text
}
