package bunstore_test

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

var update = flag.Bool("update", false, "write the files in the sql directory")

const updateCommand = "go test ./store/bunstore -run TestSQLFiles -update"

// sqlVariant is a database and driver combination. Each has a file in the sql directory.
type sqlVariant struct {
	name     string
	database database
	usesPgx  bool
	intro    string
}

const postgresNotes = "\n-- A division such as 1 / length(owner) fails on purpose if the reservation is gone, which undoes the statement." +
	"\n-- CASE WHEN TRUE has no effect. MySQL gets a check of its session in that place." +
	"\n-- A record is kept from the time in its key if that is up to a day (86400000 ms) ahead, because the database's clock may be behind." +
	"\n-- A call of generate_series only makes the planner use the index, also while the table is almost empty." +
	"\n-- The section \"begin\" turns synchronous_commit off for its INSERT, because the later commit makes that row durable."

var sqlVariants = []sqlVariant{
	{"postgres-pgdriver", databases[0], false, `PostgreSQL through pgdriver, the default driver.
-- With lib/pq, the statements on records are the same.` + postgresNotes},
	{"postgres-pgx", databases[0], true, `PostgreSQL through pgx.
-- After a connection's first commit, a small record has parameters in place of the literals in the section "commit".
-- On the application's own pgx pool, the section "commit" has the form in postgres-pgdriver.sql.` + postgresNotes},
	{"mysql", databases[1], false, `MySQL.
-- MariaDB gets the same SQL, but its older versions have @@tx_isolation and @@tx_read_only.
-- The sum with 18446744073709551615 overflows on purpose if a setting of the session would harm the record.`},
	{"sqlite", databases[2], false, `SQLite.
-- The driver chooses the text of BEGIN, COMMIT and ROLLBACK. It sends BEGIN as BEGIN IMMEDIATE.`},
}

func (v sqlVariant) file() string { return filepath.Join("sql", v.name+".sql") }

const sqlFileHeader = `-- The SQL that package bunstore sends to %s
--
--                         reserves the key     stores the response
--   two-phase mode        section "reserve"    section "finalize"
--   transactional mode    section "begin"      section "commit"
--
-- A test has recorded this SQL on a pool like that of sqlstore.OpenDB, and has added line breaks. Do not run it.
-- The values are examples. In milliseconds, 30000 is the lease, 1800000 the retention, 1717986918400 the key's time.
-- The file omits migrations, readiness checks, the set-up of connections, nested transactions, and the checks
-- of a session after a failed or abandoned statement.
--
-- Do not edit. To update: ` + updateCommand + "\n"

// The files in the sql directory show what each database gets. The test is not parallel, so that it writes the files before
// TestSQLFilesAreComplete reads them.
func TestSQLFiles(t *testing.T) {
	for _, v := range sqlVariants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			got, used := v.record(t)
			if v.database.name == "mysql" && (*update || got != v.read(t)) {
				// If the machine stalls during a statement, the store resets the clock and repeats it; see isClockStopped.
				if again, _ := v.record(t); len(again) < len(got) {
					got = again
				}
			}
			for name, text := range bunstore.DialectStatements(v.database.name) {
				if !slices.Contains(used, text) {
					t.Errorf("%s lacks statements.%s; add a section to sqlfiles_script_test.go", v.file(), name)
				}
			}
			if *update && !t.Failed() {
				if err := os.WriteFile(v.file(), []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(v.read(t), got); diff != "" {
				t.Errorf("the SQL differs from %s (-file +sent); if that is intended, run: %s\n%s", v.file(), updateCommand, diff)
			}
		})
	}
}

func (v sqlVariant) read(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(v.file())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// record runs the script on a new database, and returns the file's content and the source text of
// the statements used.
func (v sqlVariant) record(t *testing.T) (file string, used []string) {
	d := v.database
	if os.Getenv("ONCEBERG_TEST_"+strings.ToUpper(d.name)) != "" {
		t.Skip("the file has the user and the settings of the test's own server")
	}
	if d.name == "mysql" && d.server(t).IsMariaDB(t) {
		t.Skip("the file has the variables and roles of Oracle's MySQL")
	}
	direct, dsn := d.openMigrated(t)
	createAccounts(t, direct)
	sent := new(transcript)
	if d.server != nil {
		dsn = tapServer(t, d, dsn, sent)
	}

	// The fake clock stands still during a call, so a slow call adds no heartbeat and no ping.
	synctest.Test(t, func(t *testing.T) {
		var db *bun.DB
		if d.server == nil {
			db = tapSQLite(t, dsn, sent)
		} else {
			// With a single connection, the store meets the settings that a handler has left.
			db = openDB(t, dsn, sqlstore.Options{Pgx: v.usesPgx, MaxPoolSize: 1})
		}
		s, err := sqlstore.New(db, sqlstore.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		withLongTimeouts(s).SetSendTimeout(longTimeout)
		(&sqlScript{transcript: sent, t: t, s: s, database: d.name}).run()
		used = s.UsedStatements()
	})
	return fmt.Sprintf(sqlFileHeader, v.intro) + sent.format(t), used
}

var (
	randomText   = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)
	testDatabase = regexp.MustCompile(`\bt_[a-z2-7]{16}`)
)

// withExampleValues replaces values that vary between runs, and exampleClaim's long hashes.
func withExampleValues(text string) string {
	text = randomText.ReplaceAllString(text, "RANDOM")
	text = testDatabase.ReplaceAllString(text, "catalog")
	text = strings.ReplaceAll(text, exampleClaim.Binding.Principal.String(), "hash-of-principal")
	return strings.ReplaceAll(text, exampleClaim.Binding.Request.String(), "hash-of-request")
}
