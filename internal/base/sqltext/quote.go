package sqltext

import (
	"encoding/hex"
	"strings"
)

// QuoteName returns a name for statements, in backquotes.
func QuoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// QuoteText returns a text for statements, in quotes. The session must not have the sql_mode NO_BACKSLASH_ESCAPES.
func QuoteText(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
}

// HexText returns a literal that no sql_mode reads otherwise.
func HexText(text string) string { return "X'" + hex.EncodeToString([]byte(text)) + "'" }

// Unquote returns a name or a text without its quotes. It keeps the escapes of control characters, such as \n.
func Unquote(text string) string {
	if len(text) < 2 || strings.IndexByte("`'\"[", text[0]) < 0 {
		return text
	}
	quote, inner := string(closingQuote(text[0])), text[1:len(text)-1]
	if quote == "'" && strings.Contains(inner, `\`) {
		return strings.NewReplacer(`''`, `'`, `\'`, `'`, `\"`, `"`, `\\`, `\`).Replace(inner)
	}
	return strings.ReplaceAll(inner, quote+quote, quote)
}
