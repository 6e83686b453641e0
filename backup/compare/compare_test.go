package compare

import "testing"

func TestSentenceNamesTheFirstDifferences(t *testing.T) {
	for n, want := range []string{"", "a", "a; b", "a; b; c", "a; b; c; and 1 more difference", "a; b; c; and 2 more differences"} {
		if got := sentence([]string{"a", "b", "c", "d", "e"}[:n]); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
