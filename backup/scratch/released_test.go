package scratch

import (
	_ "embed"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/backup/server"
)

//go:embed testdata/released/81911b5d/holdfast-backup.json
var releasedManifest []byte

func TestReleasedManifest(t *testing.T) {
	dir := t.TempDir() // readManifest deletes the file
	if err := os.WriteFile(filepath.Join(dir, server.ManifestFile), releasedManifest, 0o600); err != nil {
		t.Fatal(err)
	}
	want := server.Manifest{
		Tables: []string{"shop.orders", "shop.items"}, Rows: map[string]int64{"shop.orders": 4711},
		Options: []string{"lower_case_table_names=1"},
	}
	got, err := readManifest(dir)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("error %v (-want +got):\n%s", err, diff)
	}
}

func TestReleasedManifestOfACluster(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/released/1cb452ee")); err != nil {
		t.Fatal(err)
	}
	got, err := readManifest(dir)
	if err != nil || len(got.Tables) != 38 || got.Rows["`app_a`.`t`"] != 3 || len(got.Options) != 32 || len(got.Zone) != 1 {
		t.Errorf("the manifest is not whole: %+v, %v", got, err)
	}
}
