package sqltx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// sessionLock describes how to recognize a database's session-level lock functions, whose locks
// aren't tied to the transaction.
type sessionLock struct {
	call *regexp.Regexp
	// executesText matches statements that execute their string literals as code, and
	// executesNestedText does the same inside such code.
	executesText, executesNestedText *regexp.Regexp
}

var sessionLocks = map[*sqldialect.Dialect]sessionLock{
	sqldialect.Postgres: {
		call:               regexp.MustCompile(`(?i)\bpg_(try_)?advisory_lock(_shared)?"?\s*\(`),
		executesText:       regexp.MustCompile(`(?i)(^|;)\s*DO\b`),
		executesNestedText: regexp.MustCompile(`(?i)\bEXECUTE\b`),
	},
	sqldialect.MySQL: {
		call:               regexp.MustCompile("(?i)\\bget_lock`?\\s*\\("),
		executesText:       preparesText,
		executesNestedText: preparesText,
	},
}

var preparesText = regexp.MustCompile(`(?i)(^|;)\s*(PREPARE|EXECUTE\s+IMMEDIATE)\b`)

// checkingConn is implemented by the connections of sqlstore.OpenDB. Only they show the statements
// that a handler runs directly on the *sql.Tx.
type checkingConn interface {
	CheckStatements(before func(query string) error, after func(query string, err error))
}

// hasCheckingConn reports whether the transaction has begun on a checkingConn.
func (t *Tx) hasCheckingConn() bool {
	if !t.hasBegun.Load() {
		return false
	}
	_, ok := t.native.(checkingConn)
	return ok
}

// checkSessionLock fails the transaction if query takes a session-level lock.
func (t *Tx) checkSessionLock(query string) error {
	if takesSessionLock(t.pool.Dialect, query) {
		return t.refuse(errSessionLock)
	}
	return nil
}

// takesSessionLock reports whether a statement calls a function that takes a session-level lock.
func takesSessionLock(d *sqldialect.Dialect, query string) bool {
	lock, ok := sessionLocks[d]
	return ok && lock.isCalledBy(d, query, lock.executesText)
}

// isCalledBy searches query's code, and also its string literals if the code matches executesText.
func (l sessionLock) isCalledBy(d *sqldialect.Dialect, query string, executesText *regexp.Regexp) bool {
	if !hasLockSuffix(query) {
		return false
	}
	code := stripLiteralsAndComments(d, query)
	if l.call.MatchString(code) {
		return true
	}
	return executesText.MatchString(code) && slices.ContainsFunc(stringLiterals(d, query), func(text string) bool {
		return l.isCalledBy(d, text, l.executesNestedText)
	})
}

// hasLockSuffix reports whether query contains "_lock", ignoring case. It is a prefilter that is
// much faster than a regular expression, which matters because bun inlines values and a statement
// can run to megabytes.
func hasLockSuffix(query string) bool {
	const word = "lock"
	for part := range strings.SplitSeq(query, "_") {
		if len(part) >= len(word) && strings.EqualFold(part[:len(word)], word) {
			return true
		}
	}
	return false
}
