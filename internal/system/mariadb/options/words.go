package options

import (
	"errors"
	"strings"
)

// SplitWords splits a command line into words. It treats quotes and backslashes as a shell does, but
// expands no variables or patterns. It returns an error for an open quote, and for a backslash at the
// end.
func SplitWords(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	var quote rune
	inWord, escaped := false, false
	for _, r := range line {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			inWord, quote = true, r
		case r == ' ' || r == '\t' || r == '\n':
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			inWord = true
			word.WriteRune(r)
		}
	}
	switch {
	case quote != 0:
		return nil, errors.New("a quote is not closed; close it")
	case escaped:
		return nil, errors.New("a backslash is at the end; remove it")
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}
