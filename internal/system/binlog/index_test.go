package binlog

import (
	"math"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/rules/gtid"
	"holdfast/internal/system/binlog/binlogtest"
)

func TestIndexFinds(t *testing.T) {
	x := Index{Domain: 1, Files: binlogtest.WriteAll(t, "^4 5 6d local 7 | ^7 8d | ^8 9 10s 12 | ^12")}
	// The order makes the index go forwards and back, within a file and between files.
	for _, test := range []struct {
		seqno  int64
		number uint64
	}{{104, 0}, {105, 5}, {106, 5}, {108, 7}, {105, 5}, {111, 9}, {math.MaxInt64, 12}, {109, 9}, {107, 7}, {1, 0}} {
		want := gtid.Position{}
		if test.number > 0 {
			want = gtid.Position{Number: test.number, Seqno: int64(test.number) + 100}
		}
		if got, err := x.Find(t.Context(), test.seqno); got != want || err != nil {
			t.Errorf("up to %d: %v, %v; want %v", test.seqno, got, err, want)
		}
	}
	for number, want := range map[uint64]string{4: x.Files[0], 8: x.Files[2], 9: x.Files[3], 13: ""} {
		if got, err := x.FirstFileFrom(number); got != want || err != nil {
			t.Errorf("from %d: %q, %v; want %q", number, got, err, want)
		}
	}
}

func TestIndexFollowsAGrowingFile(t *testing.T) {
	directory := t.TempDir()
	indexFile := filepath.Join(directory, "holdfast.index")
	if err := os.WriteFile(indexFile, []byte("./holdfast.000001\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	x := Index{Domain: 1}
	if err := x.Load(indexFile, directory); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		words string
		want  uint64
	}{{"^4", 0}, {"^4 5", 5}, {"^4 5 6!", 5}, {"^4 5 6 local", 6}, {"^4 5 6 local 7 8d", 7}} {
		binlogtest.Parse(step.words).Write(t, directory, 1)
		if got, err := x.Find(t.Context(), math.MaxInt64); got.Number != step.want || err != nil {
			t.Errorf("%s: %v, %v; want %d", step.words, got, err, step.want)
		}
	}
}
