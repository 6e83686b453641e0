package sqltext

import (
	"slices"
	"strings"
)

// Kind is the sort of a token.
type Kind uint8

// The kinds of tokens.
const (
	Symbol     Kind = iota // one character
	Word                   // a keyword, a number, or a name without quotes
	Variable               // a word or a dot in the name after @: that of a variable, or the host of an account
	QuotedName             // a name in quotes
	Literal                // a text in quotes
)

// Token is a word, a quoted text or name, or one other character.
type Token struct {
	Kind   Kind
	Before string // blanks, comments, and the marks of comments that the server executes
	Text   string
}

// Tokens are a statement. The last token has no text; its field Before has the rest of the statement.
type Tokens []Token

// Is reports whether the token is one of these keywords or characters.
func (t Token) Is(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.EqualFold(t.Text, text) })
}

// Value returns the token without its quotes.
func (t Token) Value() string { return Unquote(t.Text) }

// Name returns the name of an object that the token can stand for, or "".
func (t Token) Name() string {
	if t.Kind != Word && t.Kind != QuotedName {
		return ""
	}
	return t.Value()
}

// Count returns the number of tokens of a kind.
func (s Tokens) Count(kind Kind) int {
	count := 0
	for _, t := range s {
		if t.Kind == kind {
			count++
		}
	}
	return count
}

// NameEnd returns the index after the name that begins at an index, with or without its database.
func (s Tokens) NameEnd(at int) int {
	if s.Has(at+1, ".") {
		return at + 3
	}
	return at + 1
}

// At returns a token, or the zero value for an index outside of the statement.
func (s Tokens) At(i int) Token {
	if i < 0 || i >= len(s) {
		return Token{}
	}
	return s[i]
}

// Has reports whether these keywords, separated by blanks, begin at an index.
func (s Tokens) Has(i int, keywords string) bool {
	for keyword := range strings.FieldsSeq(keywords) {
		if !s.At(i).Is(keyword) {
			return false
		}
		i++
	}
	return true
}

// StartsWith reports whether the statement begins with one of these sequences of keywords.
func (s Tokens) StartsWith(sequences ...string) bool {
	return slices.ContainsFunc(sequences, func(keywords string) bool { return s.Has(0, keywords) })
}

// Index returns the index of the first occurrence of a sequence of keywords, or -1.
func (s Tokens) Index(keywords string) int {
	for i := range s {
		if s.Has(i, keywords) {
			return i
		}
	}
	return -1
}

// Skip returns the index after those of the optional sequences of keywords that begin at i.
func (s Tokens) Skip(i int, sequences ...string) int {
	for _, keywords := range sequences {
		if s.Has(i, keywords) {
			i += len(strings.Fields(keywords))
		}
	}
	return i
}

// List splits the tokens at the commas outside of parentheses. It stops at a parenthesis that closes
// the list, and returns the tokens after it. The results share their tokens with s.
func (s Tokens) List() (items []Tokens, rest Tokens) {
	start, depth := 0, 0
	for i, t := range s {
		switch {
		case t.Is("("):
			depth++
		case t.Is(",") && depth == 0:
			items, start = append(items, s[start:i]), i+1
		case t.Is(")"):
			if depth--; depth < 0 {
				return append(items, s[start:i]), s[i+1:]
			}
		}
	}
	return append(items, s[start:]), nil
}

// Remove removes count tokens. Their newlines and comment marks stay, and so do all indexes.
func (s Tokens) Remove(start, count int) {
	for i := start; i < min(start+count, len(s)); i++ {
		s[i].Kind, s[i].Text = Symbol, ""
		if s[i].Before == " " {
			s[i].Before = ""
		}
	}
}

// String returns the statement.
func (s Tokens) String() string {
	var text strings.Builder
	for _, t := range s {
		text.WriteString(t.Before)
		text.WriteString(t.Text)
	}
	return text.String()
}
