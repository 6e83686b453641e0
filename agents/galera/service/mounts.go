package service

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"holdfast/internal/base/stall"
	"holdfast/internal/system/mariadb"
)

// readMissingMount returns the value of MissingMount. The file fstab is /etc/fstab.
func readMissingMount(ctx context.Context, c mariadb.Config, fstab string) (string, error) {
	points, err := os.ReadFile(fstab)
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	mountinfo, err2 := os.ReadFile("/proc/self/mountinfo")
	if err := errors.Join(err, err2); err != nil {
		return "", fmt.Errorf("read the list of mounts: %w", err)
	}
	directories := []string{c.Datadir}
	if c.BinaryLog != "" {
		directories = append(directories, filepath.Dir(c.BinaryLog))
	}
	for _, directory := range directories {
		path, err := stall.Get(ctx, directory, func() (string, error) { return filepath.EvalSymlinks(directory) })
		if errors.Is(err, os.ErrNotExist) { // it may exist only on the missing mount
			path, err = directory, nil
		}
		if point := missingMount(path, string(points), string(mountinfo)); point != "" || err != nil {
			return point, err
		}
	}
	return "", nil
}

// missingMount returns the first mount point in fstab that contains directory but is not in
// mountinfo; "" if all are mounted. fstab and mountinfo are the contents of /etc/fstab (fstab(5))
// and /proc/self/mountinfo (proc(5)).
func missingMount(directory, fstab, mountinfo string) string {
	mounted := map[string]bool{}
	for _, fields := range splitLines(mountinfo) {
		if len(fields) > 4 {
			mounted[unescapeMountPath(fields[4])] = true
		}
	}
	for _, fields := range splitLines(fstab) {
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || !strings.HasPrefix(fields[1], "/") {
			continue
		}
		point := filepath.Clean(unescapeMountPath(fields[1]))
		if point != "/" && !mounted[point] && strings.HasPrefix(directory+"/", point+"/") {
			return point
		}
	}
	return ""
}

// splitLines returns the fields of each line.
func splitLines(text string) [][]string {
	var lines [][]string
	for sc := bufio.NewScanner(strings.NewReader(text)); sc.Scan(); {
		lines = append(lines, strings.Fields(sc.Text()))
	}
	return lines
}

// unescapeMountPath decodes blanks and backslashes in a path of a mount table (getmntent(3)).
func unescapeMountPath(path string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(path)
}
