package sqltext

import (
	"slices"
	"strings"
	"testing"
)

func TestSplit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ sqlMode, text, want string }{
		{"", "SELECT `a``b`.c, 'it\\'s' # d\n\"e\" -- f\n1--2", "w:SELECT n:`a``b` s:. w:c s:, t:'it\\'s' t:\"e\" w:1 s:- s:- w:2"},
		{"", "@a.b c @@d `e`@f", "s:@ v:a v:. v:b w:c s:@ s:@ v:d n:`e` s:@ v:f"},
		{"", "/*!40101 a */ /*!80016 b */ /*M!100301 c*/ /*M!999999 d */ /* e */ */", "w:a w:c s:* s:/"},
		{"", "/*!40101 a /*!80016 b */ c */ d --\x7fe", "w:a w:c w:d"},
		{"ANSI_QUOTES", `"a\" [b]`, `n:"a\" s:[ w:b s:]`},
		{"MSSQL,NO_BACKSLASH_ESCAPES", `[a]]b] '\' 'c`, `n:[a]]b] t:'\' t:'c`},
	} {
		s := Split(c.text, c.sqlMode)
		var got []string
		for _, token := range s[:len(s)-1] {
			got = append(got, string("swvnt"[token.Kind])+":"+token.Text)
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestSplitHead(t *testing.T) {
	t.Parallel()
	if s := SplitHead("INSERT INTO t VALUES (1)", "", 2); len(s) != 3 || !s.StartsWith("insert into") || s[2].Before != " t VALUES (1)" {
		t.Errorf("got %#v", s)
	}
}

func TestStatements(t *testing.T) {
	t.Parallel()
	for script, want := range map[string][]string{
		" ;\n; -- a\n": nil,
		"DO 1":         {"DO 1"},
		"SELECT `a;\\`, 'b\\';' /* ; */;\n\tDO \";\" # ;\n;": {"SELECT `a;\\`, 'b\\';' /* ; */", "DO \";\" # ;"},
	} {
		if got := Statements(script); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", script, got, want)
		}
	}
}

func TestRemoveKeepsTheMarksOfComments(t *testing.T) {
	t.Parallel()
	s := Split("a /*!50003 b */ c d", "")
	if s.Remove(2, 2); s.String() != "a /*!50003 b */ " {
		t.Errorf("got %q", s)
	}
}

// FuzzQuote: a user's text is one token, whatever it has.
func FuzzQuote(f *testing.F) {
	f.Add("a`b'c\"\\")
	f.Add("\\'; -- \n/*")
	f.Fuzz(func(t *testing.T, text string) {
		for kind, quoted := range map[Kind]string{QuotedName: QuoteName(text), Literal: QuoteText(text)} {
			if s := Split(quoted+",", ""); len(s) != 3 || s[0].Kind != kind || s[0].Value() != text {
				t.Errorf("%s is split into %#v", quoted, s)
			}
		}
	})
}

// FuzzSplit: a statement that is not changed keeps each byte.
func FuzzSplit(f *testing.F) {
	f.Add("a `b``` 'c\\' /* d", "")
	f.Add("[a]]] \"b\\\" -- ", "MSSQL,ANSI_QUOTES")
	f.Fuzz(func(t *testing.T, text, sqlMode string) {
		if got := Split(text, sqlMode).String(); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	})
}
