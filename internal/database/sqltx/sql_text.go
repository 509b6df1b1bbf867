package sqltx

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// bun interpolates values into its statements, so any search of a statement must skip its string
// literals. Otherwise a user's text could pass for SQL.

// stripLiteralsAndComments replaces each comment and string literal in query with a space.
func stripLiteralsAndComments(d *sqldialect.Dialect, query string) string {
	var code strings.Builder
	for query != "" {
		n, isText := nextToken(d, query)
		if isText {
			code.WriteByte(' ')
		} else {
			code.WriteString(query[:n])
		}
		query = query[n:]
	}
	return code.String()
}

// splitStatements splits query at the semicolons between its statements. The result is never empty.
func splitStatements(d *sqldialect.Dialect, query string) (statements []string) {
	start := 0
	for i, last := 0, strings.LastIndexByte(query, ';'); i <= last; {
		n, _ := nextToken(d, query[i:])
		if query[i] == ';' && firstKeyword(d, query[i:]) != "" {
			statements = append(statements, query[start:i])
			start = i + 1
		}
		i += n
	}
	return append(statements, query[start:])
}

// stringLiterals returns the content of each string literal in query.
func stringLiterals(d *sqldialect.Dialect, query string) (texts []string) {
	for query != "" {
		n, isText := nextToken(d, query)
		token := strings.TrimLeft(query[:n], "Ee")
		query = query[n:]
		if !isText {
			continue
		}
		switch quote := token[:1]; quote {
		case "$":
			tag := dollarQuote.FindString(token)
			texts = append(texts, strings.TrimSuffix(token[len(tag):], tag))
		case "'", `"`:
			unescape := strings.NewReplacer(quote+quote, quote, `\`+quote, quote, `\n`, "\n")
			texts = append(texts, unescape.Replace(strings.TrimSuffix(token[1:], quote)))
		}
	}
	return texts
}

// firstKeyword returns the first word of a statement in upper case.
func firstKeyword(d *sqldialect.Dialect, query string) string {
	for query != "" {
		n, isText := nextToken(d, query)
		if !isText && isWordByte(query[0]) {
			return strings.ToUpper(query[:n])
		}
		query = query[n:]
	}
	return ""
}

var dollarQuote = regexp.MustCompile(`^\$([\pL_][\pL\d_]*)?\$`)

// nextToken returns the length of the first token in s, and whether it is a comment or a string.
func nextToken(d *sqldialect.Dialect, s string) (n int, isText bool) {
	isPostgres := d == sqldialect.Postgres
	isMySQL := d == sqldialect.MySQL
	switch {
	case s[0] == '\'', s[0] == '"' && isMySQL:
		return quotedLength(s, isMySQL), true
	case s[0] == '"', s[0] == '`' && !isPostgres: // an identifier, which may contain a quote
		return quotedLength(s, false), false
	case isPostgres && (strings.HasPrefix(s, "E'") || strings.HasPrefix(s, "e'")):
		return 1 + quotedLength(s[1:], true), true
	case isPostgres && s[0] == '$' && dollarQuote.MatchString(s):
		tag := dollarQuote.FindString(s)
		return len(tag) + lengthThrough(s[len(tag):], tag), true
	case isMySQL && strings.HasPrefix(s, "--") && len(s) > 2 && s[2] > ' ': // two minus signs
		return 1, false
	case strings.HasPrefix(s, "--"), s[0] == '#' && isMySQL:
		return lengthThrough(s, "\n"), true
	case isMySQL && strings.HasPrefix(s, "/*!"): // MySQL executes the content of this comment
		return len("/*!"), false
	case strings.HasPrefix(s, "/*"):
		return commentLength(s, isPostgres), true
	}
	for n < len(s) && isWordByte(s[n]) {
		n++
	}
	return max(n, 1), false
}

func isWordByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	}
	return c == '_' || c == '$' || c >= utf8.RuneSelf
}

// lengthThrough returns the length of s up to and including end, or all of s if end is missing.
func lengthThrough(s, end string) int {
	_, rest, _ := strings.Cut(s, end)
	return len(s) - len(rest)
}

// quotedLength returns the length of the token that the quote s[0] opens.
func quotedLength(s string, hasBackslashEscapes bool) int {
	quote := s[0]
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '\\' && hasBackslashEscapes:
			i++
		case s[i] == quote && i+1 < len(s) && s[i+1] == quote:
			i++
		case s[i] == quote:
			return i + 1
		}
	}
	return len(s)
}

// commentLength returns the length of the block comment at the start of s.
func commentLength(s string, nests bool) int {
	i := len("/*")
	for depth := 1; depth > 0 && i < len(s); i++ {
		if strings.HasPrefix(s[i:], "*/") {
			depth--
			i++
		} else if nests && strings.HasPrefix(s[i:], "/*") {
			depth++
			i++
		}
	}
	return i
}
