package sqltx

import (
	"database/sql"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

var (
	// countedWrites report how many rows they changed, and otherWrites don't.
	countedWrites = []string{"INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE"}
	otherWrites   = []string{"CALL", "DO", "COPY", "TRUNCATE", "CREATE", "ALTER", "DROP"}

	// writeInWith matches a write in or after a common table expression, but not FOR UPDATE.
	writeInWith = regexp.MustCompile(`(?i)[()]\s*(INSERT|UPDATE|DELETE|MERGE|REPLACE\s+INTO)\s`)
)

// isWrite reports whether a statement can change data. It misses a SELECT that calls a function
// with side effects.
func isWrite(d *sqldialect.Dialect, query string) bool {
	keyword := firstKeyword(d, query)
	if keyword == "WITH" {
		return writeInWith.MatchString(stripLiteralsAndComments(d, query))
	}
	return slices.Contains(countedWrites, keyword) || slices.Contains(otherWrites, keyword)
}

// hasLaterWrite reports whether a write follows the first of several statements, as in a pgx batch.
func hasLaterWrite(d *sqldialect.Dialect, query string) bool {
	return slices.ContainsFunc(splitStatements(d, query)[1:], func(statement string) bool { return isWrite(d, statement) })
}

// changedRows reports whether a successful statement may have changed rows. result may be nil.
func changedRows(d *sqldialect.Dialect, query string, result sql.Result) bool {
	if result == nil || !slices.Contains(countedWrites, firstKeyword(d, query)) {
		return isWrite(d, query)
	}
	count, err := result.RowsAffected()
	return err != nil || count > 0
}

var (
	savepointVerbs = map[string]string{"SAVEPOINT": setSavepoint, "RELEASE": releaseSavepoint, "ROLLBACK": rollBackToSavepoint}
	savepointName  = regexp.MustCompile(`(?i)^[\s;]*(?:SAVEPOINT|RELEASE|ROLLBACK[\s\w]*?\sTO)(?:\s+SAVEPOINT)?\s+([^;]*[^;\s])`)
	nameQuotes     = strings.NewReplacer(`"`, " ", "`", " ", "'", " ", "[", " ", "]", " ")
)

// parseSavepoint splits the first statement in query if it is a savepoint statement, and returns its
// verb as bun spells it. Otherwise both results are empty.
func parseSavepoint(d *sqldialect.Dialect, query string) (verb, name string) {
	if verb = savepointVerbs[firstKeyword(d, query)]; verb != "" {
		if match := savepointName.FindStringSubmatch(stripLiteralsAndComments(d, nameQuotes.Replace(query))); match != nil {
			return verb, match[1]
		}
	}
	return "", ""
}
