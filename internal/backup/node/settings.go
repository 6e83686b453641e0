package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/backup/catalog"
)

const (
	// SettingsFile is the default path of the settings.
	SettingsFile   = "/etc/holdfast/backup.conf"
	stateDirectory = "/var/lib/holdfast-backup"
	// workName and the name of the host are the name of a directory in WORK_DIRECTORY. It is deleted
	// with everything in it, and several nodes may have mounted WORK_DIRECTORY.
	workName = "holdfast-backup.work."
)

// Settings is the content of the settings file.
type Settings struct {
	Work         string // a directory for temporary files, with room for all data
	Policy       catalog.Policy
	CompareBytes int64    // the size of the tables whose rows are compared after a replay
	environment  []string // of restic: the repository, its password file, keys for cloud storage
}

// ReadSettings reads the settings file.
func ReadSettings(path string) (Settings, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Settings{}, fmt.Errorf("%s does not exist; copy the example from /usr/share/doc/holdfast-backup/examples/backup.conf and edit it", path)
	}
	if err != nil {
		return Settings{}, fmt.Errorf("read the settings: %w; run as root", err)
	}
	hostname, err := os.Hostname()
	if err != nil {
		return Settings{}, fmt.Errorf("choose the work directory: %w", err)
	}
	host, _, _ := strings.Cut(hostname, ".") // the path of the scratch server's socket must be short
	s, err := parseSettings(string(text), host)
	if err != nil {
		return Settings{}, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// ResticVariable matches the names of variables that restic reads (restic(1), "Environment
// variables").
var ResticVariable = regexp.MustCompile(`^(RESTIC|AWS|ST|OS|B2|AZURE|GOOGLE|RCLONE)_[A-Z0-9_]+$`) //nolint:gochecknoglobals // constant

// assignment is a line of the settings file.
type assignment struct {
	line       int
	key, value string
}

// parseAssignments reads lines of the form KEY=VALUE. Errors do not contain values, which may be
// secret.
func parseAssignments(text string) ([]assignment, error) {
	var all []assignment
	first := map[string]int{} // the line of each key
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok || strings.ContainsAny(key, " \t") {
			return nil, fmt.Errorf("line %d is not of the form KEY=VALUE", number)
		}
		if first[key] > 0 {
			return nil, fmt.Errorf("line %d: %s was already set in line %d; remove one of these lines", number, key, first[key])
		}
		first[key] = number
		if len(value) > 1 && strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
			value = value[1 : len(value)-1]
		}
		all = append(all, assignment{number, key, value})
	}
	return all, nil
}

// parseSettings reads the content of the settings file for the host of this name.
func parseSettings(text, hostname string) (Settings, error) {
	s := Settings{Work: filepath.Join(stateDirectory, workName+hostname)}
	assignments, err := parseAssignments(text)
	if err != nil {
		return s, err
	}
	hours, days, chains := 24, 7, 4
	replayEvery, compareMB, hasLogs := 1, 100_000, true
	limits := map[string]*int{"REPLAY_EVERY": &replayEvery, "REPLAY_COMPARE_MB": &compareMB}
	numbers := map[string]*int{"BACKUP_HOURS": &hours, "CHAIN_DAYS": &days, "KEEP_CHAINS": &chains}
	missing := []string{"RESTIC_REPOSITORY", "RESTIC_PASSWORD_FILE"}
	for _, a := range assignments {
		missing = slices.DeleteFunc(missing, func(key string) bool { return key == a.key })
		switch number := numbers[a.key]; {
		case number != nil:
			if *number, err = strconv.Atoi(a.value); err != nil || *number < 1 || *number > 10000 {
				return s, fmt.Errorf("line %d: %s is not a whole number of 1 or more", a.line, a.key)
			}
		case limits[a.key] != nil:
			if *limits[a.key], err = strconv.Atoi(a.value); err != nil || *limits[a.key] < 0 || *limits[a.key] > 1e9 {
				return s, fmt.Errorf("line %d: %s=%s is not a whole number from 0 to 1000000000; write the number without a unit", a.line, a.key, a.value)
			}
		case a.key == "BINARY_LOGS":
			if hasLogs = strings.EqualFold(a.value, "yes"); !hasLogs && !strings.EqualFold(a.value, "no") {
				return s, fmt.Errorf("line %d: BINARY_LOGS=%s is not supported; write yes or no", a.line, a.value)
			}
		case a.key == "WORK_DIRECTORY":
			if !filepath.IsAbs(a.value) {
				return s, fmt.Errorf("line %d: WORK_DIRECTORY must be the absolute path of a directory", a.line)
			}
			s.Work = filepath.Join(a.value, workName+hostname)
		case ResticVariable.MatchString(a.key):
			s.environment = append(s.environment, a.key+"="+a.value)
		default:
			return s, fmt.Errorf("line %d: there is no setting %s; man holdfast-backup lists all settings", a.line, a.key)
		}
	}
	if len(missing) > 0 {
		return s, fmt.Errorf("the required setting %s is not set; man holdfast-backup describes it", missing[0])
	}
	s.Policy = catalog.Policy{Interval: time.Duration(hours) * time.Hour, ChainTime: time.Duration(days) * 24 * time.Hour, KeepChains: chains}
	s.Policy.ReplayEvery, s.Policy.IsWithoutLogs, s.CompareBytes = replayEvery, !hasLogs, int64(compareMB)*1_000_000
	return s, nil
}
