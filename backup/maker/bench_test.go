//go:build mariadb

package maker

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/tests/mariadbtest"
)

// BenchmarkBackup compares the copy and the store of a full backup with the plain pipe from
// mariadb-backup to restic. Each of them writes into a new repository. peak-MB is the memory of
// this process, without that of its programs.
//
//	go test -tags mariadb -run '^$' -bench Backup -benchtime 3x -timeout 1h ./backup/maker
func BenchmarkBackup(b *testing.B) {
	for _, size := range []struct{ megabytes, tables int }{{100, 500}, {1000, 5000}} {
		b.Run(fmt.Sprintf("%dMB-%dtables", size.megabytes, size.tables), func(b *testing.B) {
			s := mariadbtest.Start(b, "innodb_log_file_size = 96M") // the default of MariaDB
			fillForBenchmark(b, s, size.megabytes, size.tables)
			timePlainBackup(b, s) // fills the page cache for both
			resetPeakMemory(b)
			var plain, copying, storing time.Duration
			for b.Loop() {
				plain += timePlainBackup(b, s)
				copied, stored := timeOwnBackup(b, s)
				copying, storing = copying+copied, storing+stored
			}
			b.ReportMetric(0, "ns/op") // it would include the plain backup
			b.ReportMetric((copying+storing).Seconds()/plain.Seconds(), "ratio")
			b.ReportMetric(plain.Seconds()/float64(b.N), "plain-s")
			b.ReportMetric(copying.Seconds()/float64(b.N), "copy-s")
			b.ReportMetric(storing.Seconds()/float64(b.N), "store-s")
			b.ReportMetric(readPeakMemory(b), "peak-MB")
			b.ReportMetric(float64(disk.Size(filepath.Join(s.Directory, "data", "bench")))/1e6, "tables-MB")
		})
	}
}

// fillForBenchmark creates tables whose files have about this size. As in most databases, a few
// tables have most rows. The rows compress to about a half.
func fillForBenchmark(b *testing.B, s *mariadbtest.Server, megabytes, tables int) {
	b.Helper()
	const largeEvery, smallFile, rowSize = 250, 64 << 10, 235
	largeRows := (megabytes*1e6 - tables*smallFile) / (tables / largeEvery) / rowSize
	var statements strings.Builder
	statements.WriteString("SET GLOBAL innodb_flush_log_at_trx_commit = 0; CREATE DATABASE bench; USE bench;\n")
	for i := range tables {
		rows := 50
		if i%largeEvery == 0 {
			rows = largeRows
		}
		fmt.Fprintf(&statements, `CREATE TABLE t%d (id INT PRIMARY KEY, v VARCHAR(200));
			INSERT INTO t%[1]d SELECT seq, CONCAT(SHA2(RAND(), 512), MD5(RAND())) FROM seq_1_to_%d;`, i, rows)
	}
	s.Query(b, statements.String())
	s.Restart(b) // writes all pages, so that no backup has to copy a long redo log
}

// timePlainBackup returns the time of mariadb-backup | restic.
func timePlainBackup(b *testing.B, s *mariadbtest.Server) time.Duration {
	b.Helper()
	const pipe = `ulimit -n hard; mariadb-backup "$0" --backup --galera-info --stream=xbstream | restic backup --quiet --stdin`
	cmd := exec.CommandContext(b.Context(), "bash", "-o", "pipefail", "-c", pipe, s.Option())
	cmd.Dir, cmd.Env = b.TempDir(), append(os.Environ(), mariadbtest.NewRepository(b)...)
	syscall.Sync()
	begin := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out[max(0, len(out)-2000):])
	}
	return time.Since(begin)
}

// timeOwnBackup returns the times of the two steps of a backup. The second includes the deletion of the copy.
func timeOwnBackup(b *testing.B, s *mariadbtest.Server) (copying, storing time.Duration) {
	b.Helper()
	client := server.Client{Client: s.Client()}
	repository := store.Store{Environment: mariadbtest.NewRepository(b)}
	layout, err := client.ReadLayout(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	directory, backup := filepath.Join(b.TempDir(), "copy"), catalog.Backup{ID: "benchmark"}
	syscall.Sync()
	begin := time.Now()
	if err := client.CopyData(b.Context(), directory, layout, &backup, catalog.Backup{}); err != nil {
		b.Fatal(err)
	}
	copying = time.Since(begin)
	_, err = repository.Save(b.Context(), directory, "db1", backup.Tags())
	if err := cmp.Or(err, os.RemoveAll(directory)); err != nil {
		b.Fatal(err)
	}
	return copying, time.Since(begin) - copying
}

// resetPeakMemory makes the kernel forget the memory that the preparation has used; see proc(5).
func resetPeakMemory(b *testing.B) {
	b.Helper()
	debug.FreeOSMemory()
	if err := os.WriteFile("/proc/self/clear_refs", []byte("5"), 0o200); err != nil {
		b.Fatal(err)
	}
}

// readPeakMemory returns the largest resident size of this process, in MB.
func readPeakMemory(b *testing.B) float64 {
	b.Helper()
	status, err := os.ReadFile("/proc/self/status")
	match := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)
	if match == nil {
		b.Fatalf("/proc/self/status has no VmHWM: %v", err)
	}
	kibibytes, _ := strconv.ParseFloat(string(match[1]), 64) // it has only digits
	return kibibytes * 1024 / 1e6
}
