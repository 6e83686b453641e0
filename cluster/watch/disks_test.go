package watch

import (
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/system/mariadb/options"
)

func TestFindDirectories(t *testing.T) {
	for arguments, want := range map[string]directories{
		"":                                     {"/var/lib/mysql", "", false},
		"--datadir=/d/\n--log-bin=/l/holdfast": {"/d", "/l", false},
		"--datadir=/d\n--log-bin":              {"/d", "/d", false},
		"--datadir=/d\n--log_bin=logs/a":       {"/d", "/d/logs", false},
		"--log_bin=/l/a\n--skip-log-bin":       {"/var/lib/mysql", "/l", true},
	} {
		if got := findDirectories(options.ParseDefaults(arguments, "")); got != want {
			t.Errorf("%q: %+v, want %+v", arguments, got, want)
		}
	}
}

func TestMeasure(t *testing.T) {
	d := directories{data: t.TempDir(), logs: t.TempDir()}
	for _, step := range []struct {
		file       string
		size, logs int64
		middle     string
	}{
		{"h.index", 7, 0, ""},
		{"aria_log.00000001", 7, 0, ""},
		{"gcache.page.000001", 7, 0, ""},
		{"h.999998", 100, 100, ""},
		{"h.999998.idx", 7, 100, ""},
		{"h.999999", 10, 110, "h.999999"},
		{"h.1000000", 100, 210, "h.1000000"},
		{"h.1000001", 1, 211, "h.1000000"},
		{"h.1000002", 500, 711, "h.1000002"},
	} {
		if err := os.WriteFile(filepath.Join(d.logs, step.file), make([]byte, step.size), 0o600); err != nil {
			t.Fatal(err)
		}
		got := d.measure(true)
		if len(got) != 1 || got[0].Directory != d.data || got[0].Free <= 0 || got[0].Size < got[0].Free || got[0].Logs != step.logs || got[0].MiddleLog != step.middle || !got[0].IsArchived {
			t.Errorf("with %s: %+v, want one disk with %d bytes of logs, and the middle %q", step.file, got, step.logs, step.middle)
		}
	}
	if got := (directories{data: d.data + "/missing", logs: d.logs}).measure(false); len(got) != 1 || got[0].Directory != d.logs || got[0].Logs != 711 {
		t.Errorf("without the data directory: %+v", got)
	}
	if got := (directories{data: d.data}).measure(false); len(got) != 1 || got[0].Logs != 0 {
		t.Errorf("without binary logs: %+v", got)
	}
}
