package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/mariadb/options"
)

const (
	diskInterval   = 5 * time.Second
	backupSettings = "/etc/holdfast/backup.conf"
)

// directories are where the server keeps the files that grow.
type directories struct {
	data       string
	logs       string // "" without binary logs
	areLogsOff bool
}

func findDirectories(all options.List) directories {
	d := directories{data: filepath.Clean(cmp.Or(all.Get("datadir"), "/var/lib/mysql"))}
	d.areLogsOff = all.SkipsLogs()
	// Logs that were switched off still take their space.
	if name, hasLogs := all.Lookup("log_bin"); filepath.IsAbs(name) {
		d.logs = filepath.Dir(name)
	} else if hasLogs {
		d.logs = filepath.Join(d.data, filepath.Dir(name))
	}
	return d
}

// watchDisks keeps [state.DisksFile] up to date until ctx ends.
func (w *watcher) watchDisks(ctx context.Context) error {
	if err := makeDirectory(filepath.Dir(state.DisksFile)); err != nil {
		return err
	}
	for {
		pause := diskInterval
		if d := w.pacemaker.details().directories; d.data == "" { // the options are not read yet
			pause = serverWait
		} else {
			text, _ := json.Marshal(d.measure(w.Stat(backupSettings).Exists)) // it has only plain values
			if err := replaceJSON(state.DisksFile, text); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// measure omits a directory that does not exist, as before the first start, or during a restore.
func (d directories) measure(isArchived bool) (disks []findings.Disk) {
	var devices []uint64
	for i, directory := range []string{d.data, d.logs} {
		var file syscall.Stat_t
		var system syscall.Statfs_t
		if syscall.Stat(directory, &file) != nil || syscall.Statfs(directory, &system) != nil {
			continue
		}
		if !slices.Contains(devices, file.Dev) {
			devices = append(devices, file.Dev)
			disks = append(disks, findings.Disk{
				Directory: directory, Size: int64(system.Blocks-system.Bfree+system.Bavail) * system.Frsize, Free: int64(system.Bavail) * system.Frsize,
			})
		}
		if disk := &disks[len(disks)-1]; i == 1 {
			disk.Logs, disk.MiddleLog = measureLogs(directory)
			if disk.IsArchived = isArchived; d.areLogsOff {
				disk.UnusedLogs = directory
			}
		}
	}
	return disks
}

// logName does not match the logs of Aria, whose numbers begin with two more zeros.
var logName = regexp.MustCompile(`\.(\d{6}|[1-9]\d{6,})$`)

// measureLogs returns the bytes of the binary logs in a directory, and [findings.Disk.MiddleLog].
func measureLogs(directory string) (total int64, middle string) {
	entries, _ := os.ReadDir(directory) // the use of the file system is known without them
	var logs []os.FileInfo
	for _, entry := range entries {
		if name := entry.Name(); logName.MatchString(name) && !strings.HasPrefix(name, "gcache.page.") && !strings.Contains(name, "relay-bin.") {
			if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
				logs, total = append(logs, info), total+info.Size()
			}
		}
	}
	slices.SortStableFunc(logs, func(a, b os.FileInfo) int { return len(a.Name()) - len(b.Name()) }) // 1000000 follows 999999
	for i, before := 1, int64(0); i < len(logs) && 2*before < total; i++ {
		before, middle = before+logs[i-1].Size(), logs[i].Name()
	}
	return total, middle
}
