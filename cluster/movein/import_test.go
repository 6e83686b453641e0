package movein

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"holdfast/internal/system/mariadb"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

const (
	completeDump = "USE shop;\nCREATE TABLE t (a INT);\n"
	synced       = "wsrep_on\tON\nwsrep_cluster_status\tPrimary\nwsrep_local_state_comment\tSynced\nmax_allowed_packet\t1000\n"
)

// fakeClient returns a client whose server has a state, and installs a mariadb that runs afterLoad after a load. It
// also returns the file that gets the loaded statements.
func fakeClient(t *testing.T, state, afterLoad string) (mariadb.Client, string) {
	t.Helper()
	loaded := filepath.Join(t.TempDir(), "loaded")
	executable.Replace(t, "mariadb", `case "$*" in *--force*) cat >/dev/null;; *--comments*) cat >`+loaded+"; "+afterLoad+"\n;; *) echo root@localhost;; esac")
	return mariadbtest.Fake(t, func(statement string) [][]string {
		switch {
		case strings.Contains(statement, "global_status"):
			return mariadbtest.Rows(state)
		case strings.Contains(statement, "schemata"):
			return mariadbtest.Rows("database\tshop\tc\nTABLE\tused\tt")
		}
		return nil
	}), loaded
}

func compress(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, text) // a buffer does not fail
	w.Close()
	return packed.String()
}

func TestImport(t *testing.T) {
	packed, loaded := compress(completeDump), strings.TrimSpace(completeDump)
	for name, c := range map[string]struct {
		dump, state, afterLoad string
		isPipe, isDryRun       bool
		wantLoaded, wantError  string
	}{
		"file":           {dump: completeDump, state: synced, wantLoaded: loaded},
		"gzip":           {dump: packed, state: synced, wantLoaded: loaded},
		"gzip in a pipe": {dump: packed, state: synced, isPipe: true, wantLoaded: loaded},
		"ZIP":            {dump: "PK\x03\x04", state: synced, wantError: "unzip -p"},
		"dry run":        {dump: completeDump, state: synced, isDryRun: true},
		"cut file":       {dump: completeDump + "INSERT", state: synced, wantError: "--accept-loss"},
		"cut gzip":       {dump: packed[:len(packed)-4], state: synced, wantError: "unexpected EOF"},
		"cut pipe":       {dump: completeDump + "INSERT", state: synced, isPipe: true, wantError: "which begins in line 3"},
		"used database":  {dump: completeDump + "DROP DATABASE used;", state: synced, wantError: "used already has tables"},
		"donor":          {dump: completeDump, state: strings.Replace(synced, "Synced", "Donor", 1), wantError: "is Primary and Donor, not"},
		"non-primary":    {dump: completeDump, state: strings.Replace(synced, "Primary", "non-Primary", 1), wantError: "is non-Primary"},
		"standalone":     {dump: completeDump, state: "wsrep_on\tOFF\n", wantError: "does not replicate"},
		"failed statement": {
			dump: completeDump, state: synced, afterLoad: "echo \"('an error')\nERROR 1114 (HY000) at line 2: full\" >&2; exit 1",
			wantLoaded: loaded, wantError: "line 2: the statement failed with error 1114 (full); free disk space",
		},
	} {
		t.Run(name, func(t *testing.T) {
			client, loadedFile := fakeClient(t, c.state, c.afterLoad)
			o := Options{Path: "-", Stdin: strings.NewReader(c.dump), DryRun: c.isDryRun, Progress: io.Discard, Client: client}
			if !c.isPipe {
				o.Path = filepath.Join(t.TempDir(), "dump")
				if err := os.WriteFile(o.Path, []byte(c.dump), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			result, err := Import(t.Context(), o)
			if (err == nil) != (c.wantError == "") || err != nil && !strings.Contains(err.Error()+strings.Join(result.Losses, ""), c.wantError) {
				t.Errorf("got the error %v, want %q", err, c.wantError)
			}
			got, _ := os.ReadFile(loadedFile) // missing if nothing was loaded
			if !strings.HasSuffix(string(got), c.wantLoaded) || len(got) > 0 != result.Changed || result.Changed != (c.wantLoaded != "") {
				t.Errorf("loaded %q, changed %t; want %q", got, result.Changed, c.wantLoaded)
			}
		})
	}
}

// TestDryRunWithoutServer: only a server finds the error in this statement.
func TestDryRunWithoutServer(t *testing.T) {
	donor, _ := fakeClient(t, strings.Replace(synced, "Synced", "Donor", 1), "")
	for want, client := range map[string]mariadb.Client{"no server listens": mariadbtest.Absent(t), "Donor": donor} {
		o := Options{Path: "-", Stdin: strings.NewReader("USE shop; CREATE TABLE t (a NUMBERS);"), DryRun: true, Progress: io.Discard, Client: client}
		if result, err := Import(t.Context(), o); !errors.Is(err, ErrUnchecked) || !strings.Contains(err.Error(), want) || result.Tables != 1 {
			t.Errorf("got %d tables and the error %v; want one table and %q", result.Tables, err, want)
		}
	}
}

// pack compresses a text with xz or zstd.
func pack(t *testing.T, format, text string) string {
	t.Helper()
	var packed bytes.Buffer
	var w io.WriteCloser
	var err error
	if format == "xz" {
		w, err = xz.NewWriter(&packed)
	} else {
		w, err = zstd.NewWriter(&packed)
	}
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(w, text) // a buffer does not fail
	w.Close()
	return packed.String()
}

// TestFormats reads each format whole, and cut after each of its bytes.
func TestFormats(t *testing.T) {
	const text = "SELECT 'ü';\n"
	read := func(file string) (string, error) {
		in, err := decode(strings.NewReader(file))
		if err != nil {
			return "", err
		}
		got, err := io.ReadAll(in)
		return string(got), err
	}
	for name, file := range map[string]string{
		"gzip":  compress(text),
		"bzip2": "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\xa9\xf5\x72\x45\x00\x00\x04\xde\x0c\x00\x10\x40\x80\x00\x08\x0a\x04\x0c\x00\x00\x04\x08\x00\x20\x00\x31\x00\xd3\x4d\x04\x03\x46\x45\x15\x63\x4a\x92\xbb\x3c\x5d\xc9\x14\xe1\x42\x42\xa7\xd5\xc9\x14",
		"xz":    pack(t, "xz", text),
		"zstd":  pack(t, "zstd", text),
	} {
		if got, err := read(file + file); got != text+text || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
		for end := 4; end < len(file); end++ {
			if got, err := read(file[:end]); err == nil {
				t.Errorf("%s, cut after %d of %d bytes: got %q without an error", name, end, len(file), got)
			}
		}
	}
	for file, want := range map[string]string{"\ufeffa\xff": "a\xff", "\xff\xfea\x00\xfc\x00": "aü", compress("\ufeffa"): "a"} {
		if got, err := read(file); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", file, got, err, want)
		}
	}
}

func TestSignalEndsTheWaitForInput(t *testing.T) {
	silent, writer := io.Pipe()
	defer writer.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, _ = io.WriteString(writer, completeDump) // returns when the import reads
		cancel()
	}()
	_, err := Import(ctx, Options{Path: "-", Stdin: silent, DryRun: true, Progress: io.Discard, Client: mariadbtest.Absent(t)})
	if err == nil || err.Error() != "stopped by a signal" {
		t.Errorf("got the error %v", err)
	}
}
