package process

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// IsCopyingData reports whether mariabackup or the script of a state transfer runs on this machine. Both lock the server.
func IsCopyingData() bool { return isCopyingData("/proc") }

func isCopyingData(proc string) bool {
	dirs, _ := filepath.Glob(proc + "/[0-9]*") // the pattern is valid
	return slices.ContainsFunc(dirs, func(dir string) bool {
		const script = "wsrep_sst_"
		comm, _ := os.ReadFile(dir + "/comm") // the process may have ended
		switch name := strings.TrimSpace(string(comm)); name {
		case "mariabackup", "mariadb-backup":
			return true
		case "sh", "bash": // only for these, because the command line of a process that waits for its disk can block
			line, _ := os.ReadFile(dir + "/cmdline")
			return strings.Contains(string(line), script) && strings.Contains(string(line), "--role")
		default:
			return strings.HasPrefix(name, script)
		}
	})
}
