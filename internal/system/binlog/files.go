package binlog

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

var logName = regexp.MustCompile(`\.(\d{6,})$`) //nolint:gochecknoglobals // constant

// Number returns the number at the end of the name of a binary log; 0 for another file.
func Number(name string) int {
	match := logName.FindStringSubmatch(name)
	if match == nil {
		return 0
	}
	n, _ := strconv.Atoi(match[1]) // the server stops at 2^31
	return n
}

// List returns the paths of the binary logs in a directory, in their order.
func List(directory string) ([]string, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, fmt.Errorf("read the binary logs: %w", err)
	}
	var logs []string
	for _, entry := range entries {
		if Number(entry.Name()) > 0 {
			logs = append(logs, filepath.Join(directory, entry.Name()))
		}
	}
	slices.SortFunc(logs, func(a, b string) int { return Number(a) - Number(b) })
	return logs, nil
}
