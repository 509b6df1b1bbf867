package sqltx

import (
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// sessionLock describes the functions of a database whose locks belong to the connection, and not to the transaction.
type sessionLock struct {
	call    *regexp.Regexp
	warning warning
}

var sessionLocks = map[*sqldialect.Dialect]sessionLock{
	sqldialect.Postgres: {regexp.MustCompile(`(?i)\bpg_(try_)?advisory_lock(_shared)?"?\s*\(`), postgresSessionLock},
	sqldialect.MySQL:    {regexp.MustCompile("(?i)\\bget_lock`?\\s*\\("), mysqlSessionLock},
}

// noteSessionLock reports a statement that takes a lock of the connection. After an error the handler cannot release
// that lock, so the connection does not return to the pool.
func (t *Tx) noteSessionLock(query string) {
	lock, ok := sessionLocks[t.pool.Dialect]
	if ok && hasLockSuffix(query) && lock.call.MatchString(query) {
		t.hasSessionLock.Store(true)
		t.warn(lock.warning)
	}
}

// hasLockSuffix reports whether query contains "_lock" in any case. A statement of bun includes its values, and can
// have megabytes. This search is much quicker than a regular expression.
func hasLockSuffix(query string) bool {
	const word = "lock"
	for part := range strings.SplitSeq(query, "_") {
		if len(part) >= len(word) && strings.EqualFold(part[:len(word)], word) {
			return true
		}
	}
	return false
}
