package settings_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/base/settings"
)

func dialect(isLiteral bool) settings.Dialect {
	return settings.Dialect{Manual: "tool", Keys: []string{"NAME", "PASSWORD", "FENCE_OPTIONS"}, Family: regexp.MustCompile(`^AWS_[A-Z]+$`), IsLiteral: isLiteral}
}

func TestValues(t *testing.T) {
	t.Parallel()
	const both, plain, literal = "both", "plain", "literal"
	for _, test := range []struct{ dialects, text, value, warning string }{
		{both, "NAME=", "", ""},
		{both, "\ufeff # a\r\n\r\n\texport NAME = a b \r\n", "a b", ""},
		{both, "# a\rNAME=a\r", "a", ""},
		{both, "\xff\xfeN\x00A\x00M\x00E\x00=\x00a\x00", "a", ""},
		{both, "NAME=\xe4", "\xe4", ""},
		{both, "NAME\u00a0=\u00a0a\u00a0", "a", ""},
		{both, `AWS_X=$a\#b=c`, `$a\#b=c`, ""},
		{both, `NAME=" a #b "`, " a #b ", ""},
		{both, `NAME='a "b" #c'`, `a "b" #c`, ""},
		{both, `NAME="'a'"`, "'a'", ""},
		{both, "NAME='it's'", "it's", ""},
		{both, "NAME='a", "'a", "begins with a quote"},
		{both, "NAME='a'#b", "'a'#b", "begins with a quote"},
		{both, "NAME=“a”", "“a”", "begins with a quote"},
		{both, "PASSWORD= a", " a", "a blank after ="},
		{both, "PASSWORD = a", "a", ""},
		{both, "PASSWORD= ", "", ""},
		{plain, "PASSWORD=a\u00a0", "a\u00a0", "no-break space"},
		{plain, "FENCE_OPTIONS=password=a\u00a0", "password=a\u00a0", "no-break space"},
		{plain, "FENCE_OPTIONS= a=b", "a=b", ""},
		{plain, `NAME=a # "b"`, "a", ""},
		{plain, `NAME="a"#b`, "a", ""},
		{plain, "NAME='a' # 'b'", "a", ""},
		{literal, `NAME=a"b`, `a"b`, ""},
		{literal, "NAME=a # b", "a # b", "line 1: the # and the text after it are part of the value of NAME"},
		{literal, `NAME="a" # "b"`, `a" # "b`, "the # and"},
	} {
		for name, d := range map[string]settings.Dialect{plain: dialect(false), literal: dialect(true)} {
			if test.dialects != both && test.dialects != name {
				continue
			}
			f, err := d.Parse(test.text)
			if err != nil || len(f.Assignments) != 1 || f.Assignments[0].Value != test.value ||
				len(f.Warnings) != min(1, len(test.warning)) || !strings.Contains(fmt.Sprint(f.Warnings), test.warning) {
				t.Errorf("%s %q: got %#v, %v; want %q with the warning %q", name, test.text, f, err, test.value, test.warning)
			}
		}
	}
}

func TestErrors(t *testing.T) {
	t.Parallel()
	large, err := settings.Read(strings.NewReader(strings.Repeat("\n", 2*settings.MaxSize)))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		large:                  "more than 1 MB",
		"N\x00A\x00":           "save it as UTF-8",
		"\nNAME: xyzzy":        "line 2 is not of the form KEY=VALUE",
		"NAME=a\n\nNAME=xyzzy": "line 3: NAME was already set in line 1",
		`NAME="xyzzy`:          "the double quotes of NAME do not match",
		"PASWORD=xyzzy":        "there is no setting PASWORD; did you mean PASSWORD?",
		"name=xyzzy":           "did you mean NAME?",
		"aws_id=xyzzy":         "in capitals",
		"XYZZY==":              "man tool lists all settings",
	} {
		_, err := dialect(false).Parse(text)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(strings.ToLower(got), "xyzzy") {
			t.Errorf("%.30q: got %s, want %s", text, got, want)
		}
	}
}

func TestQuantities(t *testing.T) {
	t.Parallel()
	const refused = -1
	seconds := func(value string) (int, bool) { return settings.Time(value, time.Second) }
	for _, test := range []struct {
		parse func(string) (int, bool)
		want  map[string]int
	}{
		{settings.Number, map[string]int{"0": 0, "+010": 10, "09": 9, "": refused, "-1": refused, "1.5": refused, "1s": refused, "0x10": refused, "1e3": refused}},
		{seconds, map[string]int{
			"5": 5, "2000ms": 2, "5 Secs": 5, "1.5min": 90, "0.125h": 450, "1d": 86400, "2 weeks": 1209600,
			"500ms": refused, "1.000": refused, "1,5m": refused, "s": refused, "1 month": refused, "999999999999999999w": refused,
		}},
		{settings.Megabytes, map[string]int{"256m": 256, "2 GB": 2048, "1.5GiB": 1536, "2048k": 2, "1T": 1 << 20, "256": refused, "1k": refused, "1b": refused}},
	} {
		for value, want := range test.want {
			if got, ok := test.parse(value); ok != (want != refused) || ok && got != want {
				t.Errorf("%q: got %d, %v; want %d", value, got, ok, want)
			}
		}
	}
}

func TestBool(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][2]bool{"yes,True,ON,1": {true, true}, "No,FALSE,off,0": {false, true}, ",2,maybe": {false, false}} {
		for value := range strings.SplitSeq(values, ",") {
			if yes, ok := settings.Bool(value); [2]bool{yes, ok} != want {
				t.Errorf("%q: got %v, %v; want %v", value, yes, ok, want)
			}
		}
	}
}

func TestLists(t *testing.T) {
	t.Parallel()
	if got, want := settings.List(" a, b\tc,,d,"), []string{"a", "b", "c", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := settings.Words(`a='b c' d="e f" g='it's' h='i j='k' l=m,n`), []string{"a=b c", "d=e f", "g=it's", "h='i", "j=k", "l=m,n"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
