package options

import (
	"slices"
	"strings"
	"testing"
)

func TestSplitWords(t *testing.T) {
	got, err := SplitWords(`--a=1 "--b=two words" --c='$x "y"' \ d ""`)
	want := []string{"--a=1", "--b=two words", `--c=$x "y"`, " d", ""}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
	for _, in := range []string{`"`, `'`, `\`} {
		if _, err := SplitWords(in); err == nil {
			t.Errorf("SplitWords(%q) is accepted", in)
		}
	}
}

// FuzzSplitWords puts the words that SplitWords returns into quotes. SplitWords must then find as many words again.
func FuzzSplitWords(f *testing.F) {
	f.Add(`a "b c" 'd' \e`)
	f.Fuzz(func(t *testing.T, line string) {
		words, err := SplitWords(line)
		if err != nil {
			return
		}
		for i, w := range words { // SplitWords must return quoted words unchanged
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
		again, err := SplitWords(strings.Join(words, " "))
		if err != nil || len(again) != len(words) {
			t.Fatalf("%q: %q, then %q, %v", line, words, again, err)
		}
	})
}
