package dump

import (
	"fmt"
	"regexp"
	"strings"

	"holdfast/internal/base/sqltext"
)

// charsets are the character sets of MariaDB.
const charsets = "armscii8|ascii|big5|cp1250|cp1251|cp1256|cp1257|cp850|cp852|cp866|cp932|dec8|eucjpms|euckr|gb2312|gbk|geostd8|greek|hebrew|hp8|" +
	"keybcs2|koi8r|koi8u|latin1|latin2|latin5|latin7|macce|macroman|sjis|swe7|tis620|ucs2|ujis|utf16|utf16le|utf32|utf8|utf8mb3|utf8mb4"

// languages are the languages in the names of MariaDB's collations.
const languages = "bulgarian|chinese|croatian|czech|danish|english|esperanto|estonian|general|german1|german2|hungarian|icelandic|japanese|korean|" +
	"latvian|lithuanian|myanmar|persian|polish|roman|romanian|sinhala|slovak|slovenian|spanish|spanish2|swedish|thai|turkish|ukrainian|unicode|vietnamese"

var (
	knownCharset = regexp.MustCompile(`^(` + charsets + `)$`)
	// usualCollation matches the collations of MariaDB 10.11, for a check without a server.
	usualCollation = regexp.MustCompile(`^(binary|((` + charsets + `)_)?uca1400(_(` + languages + `))?(_nopad)?_a[is]_c[is]|(` + charsets + `)` +
		`(_(` + languages + `)(_520|_mysql500|_mysql561)?)?(_nopad)?_(ci|cs|bin|w2))$`)
	// mysqlCollation matches the collations that MySQL 8 has added.
	mysqlCollation = regexp.MustCompile(`^utf8mb4_(?:(\w+)_)?0900_(a[is]_c[is])$`)
)

// counterpart returns the collation of MariaDB with the rules of a collation of MySQL 8, or "". Both follow
// the Unicode Collation Algorithm, and both count trailing blanks.
func counterpart(name string) string {
	if name == "utf8mb4_0900_bin" {
		return "utf8mb4_nopad_bin"
	}
	match := mysqlCollation.FindStringSubmatch(name)
	if match == nil {
		return ""
	}
	language, ok := map[string]string{
		"": "", "cs": "czech_", "da": "danish_", "de_pb": "german2_", "eo": "esperanto_", "es": "spanish_", "es_trad": "spanish2_", "et": "estonian_",
		"hr": "croatian_", "hu": "hungarian_", "is": "icelandic_", "la": "roman_", "lt": "lithuanian_", "lv": "latvian_", "pl": "polish_",
		"ro": "romanian_", "sk": "slovak_", "sl": "slovenian_", "sv": "swedish_", "tr": "turkish_", "vi": "vietnamese_",
	}[match[1]]
	if !ok {
		return ""
	}
	return "utf8mb4_uca1400_" + language + "nopad_" + match[2]
}

// hasCollation reports whether the cluster has a collation.
func (t Target) hasCollation(name string) bool {
	if t.Collations == nil {
		return usualCollation.MatchString(name)
	}
	if rest, ok := strings.CutPrefix(name, "utf8_"); ok {
		name = "utf8mb3_" + rest
	}
	return t.Collations[name] || t.Collations["utf8mb4_"+name]
}

// convertCollations replaces the collations that the cluster lacks.
func (f *filter) convertCollations(s sqltext.Tokens) error {
	for i, t := range s {
		if !t.Is("COLLATE") && (!t.Is("collation_connection", "collation_database", "collation_server") || !s.Has(i+1, "=")) {
			continue
		}
		at := s.Skip(i+1, "=")
		name := strings.ToLower(s.At(at).Value())
		if !strings.Contains(name, "_") || f.target.hasCollation(name) { // also DEFAULT, or a variable
			continue
		}
		charset, _, _ := strings.Cut(name, "_")
		switch other := counterpart(name); {
		case other != "":
			s[at].Text = other
			f.warn(warnedRenamed, name+" ("+other+")")
		case knownCharset.MatchString(charset):
			s[at].Text = charset + "_bin" // keeps all values of a unique key apart
			f.lose(lostCollation, name)
		default:
			return fmt.Errorf("MariaDB has no character set for the collation %.64q; convert the table to utf8mb4 on the old server", name)
		}
	}
	return nil
}

// charsetOption returns the collation, or else the character set, that the options of a table or a database
// name. The result is itself an option, or "".
func charsetOption(options sqltext.Tokens) string {
	for _, keywords := range []string{"COLLATE", "CHARACTER SET", "CHARSET"} {
		if at := options.Index(keywords); at >= 0 {
			return keywords + " " + options.At(options.Skip(at, keywords, "=")).Text
		}
	}
	return ""
}
