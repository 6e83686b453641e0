package node

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/internal/base/settings"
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
	Warnings     []string // about lines that may not mean what their author has intended
	environment  []string // of restic: the repository, its password file, keys for cloud storage
}

// ReadSettings reads the settings file. It refuses secrets that other users can read.
func ReadSettings(path string) (Settings, error) {
	text, err := readText(path)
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
	s, err := parseSettings(text, host)
	if err != nil {
		return Settings{}, fmt.Errorf("%s: %w", path, err)
	}
	for i, warning := range s.Warnings {
		s.Warnings[i] = path + ": " + warning
	}
	return s, s.checkSecrets(path)
}

func readText(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	return settings.Read(file)
}

// ResticVariable matches the names of variables that restic reads (restic(1), "Environment
// variables").
var ResticVariable = regexp.MustCompile(`^(RESTIC|AWS|ST|OS|B2|AZURE|GOOGLE|RCLONE)_[A-Z0-9_]+$`) //nolint:gochecknoglobals // constant

// parseSettings reads the content of the settings file for the host of this name. Errors do not contain values, because
// a secret can have slipped into any line.
func parseSettings(text, hostname string) (Settings, error) {
	const day = 24 * time.Hour
	hours, days, chains := 24, 7, 4
	replayEvery, compareMB, hasLogs := 1, 100_000, true
	numbers := map[string]number{
		"BACKUP_HOURS":      {&hours, 1, 10000, timeIn(time.Hour), "write a number of hours, or a time such as 2d"},
		"CHAIN_DAYS":        {&days, 1, 10000, timeIn(day), "write a number of days, or a time such as 2w"},
		"KEEP_CHAINS":       {&chains, 1, 10000, settings.Number, "write the number without a unit"},
		"REPLAY_EVERY":      {&replayEvery, 0, 1e9, settings.Number, "write the number without a unit"},
		"REPLAY_COMPARE_MB": {&compareMB, 0, 1e9, parseMegabytes, "write a number of MB, or a size such as 5G"},
	}
	missing := []string{"RESTIC_REPOSITORY", "RESTIC_PASSWORD_FILE"}
	keys := slices.AppendSeq(append([]string{"BINARY_LOGS", "WORK_DIRECTORY"}, missing...), maps.Keys(numbers))
	file, err := settings.Dialect{Manual: "holdfast-backup", Keys: keys, Family: ResticVariable, IsLiteral: true}.Parse(text)
	if err != nil {
		return Settings{}, err
	}
	s := Settings{Work: filepath.Join(stateDirectory, workName+hostname), Warnings: file.Warnings}
	for _, a := range file.Assignments {
		missing = slices.DeleteFunc(missing, func(key string) bool { return key == a.Key })
		var ok bool
		switch n, isNumber := numbers[a.Key]; {
		case isNumber:
			if *n.value, ok = n.parse(a.Value); !ok || *n.value < n.least || *n.value > n.most {
				return s, fmt.Errorf("line %d: %s is not a whole number from %d to %d; %s", a.Line, a.Key, n.least, n.most, settings.Explain(a.Value, n.remedy))
			}
		case a.Key == "BINARY_LOGS":
			if hasLogs, ok = settings.Bool(a.Value); !ok {
				return s, fmt.Errorf("line %d: BINARY_LOGS is neither yes nor no; %s", a.Line, settings.Explain(a.Value, "write yes or no"))
			}
		case a.Key == "WORK_DIRECTORY":
			if !filepath.IsAbs(a.Value) {
				return s, fmt.Errorf("line %d: WORK_DIRECTORY must be the absolute path of a directory; %s", a.Line, settings.Explain(a.Value, "begin it with /"))
			}
			s.Work = filepath.Join(a.Value, workName+hostname)
		default:
			s.environment = append(s.environment, a.Key+"="+a.Value)
		}
	}
	if len(missing) > 0 {
		return s, fmt.Errorf("the required setting %s is not set; man holdfast-backup describes it", missing[0])
	}
	s.Policy = catalog.Policy{Interval: time.Duration(hours) * time.Hour, ChainTime: time.Duration(days) * day, KeepChains: chains}
	s.Policy.ReplayEvery, s.Policy.IsWithoutLogs, s.CompareBytes = replayEvery, !hasLogs, int64(compareMB)*1_000_000
	return s, nil
}

// number describes a setting whose value is a whole number.
type number struct {
	value       *int
	least, most int
	parse       func(string) (int, bool)
	remedy      string
}

func timeIn(unit time.Duration) func(string) (int, bool) {
	return func(value string) (int, bool) { return settings.Time(value, unit) }
}

func parseMegabytes(value string) (int, bool) {
	if n, ok := settings.Number(value); ok {
		return n, true
	}
	return settings.Megabytes(value)
}
