//go:build compat

package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// TestResentCommits resends data commits to a node of the other release, in both directions and
// both modes.
func TestResentCommits(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"transactional", "two-phase"} {
		t.Run(mode, func(t *testing.T) {
			recordsDSN := newDatabase(t, "postgres")
			flags := serverFlags(t, recordsDSN, t.TempDir())
			if mode == "two-phase" {
				flags = append(serverFlags(t, newDatabase(t, "postgres"), t.TempDir()), "--idempotency.sql.dsn", recordsDSN)
			}
			oldNode := serve(t, previous(t).binary(t, "server"), slices.Concat(flags, []string{"--idempotency.cleanup-interval=1s"})...)
			newNode := serve(t, current.binary(t, "server"), flags...)
			checkResentCommits(t, oldNode, newNode, "old")
			key := checkResentCommits(t, newNode, oldNode, "new")

			records, err := sqlstore.Open(t.Context(), recordsDSN, sqlstore.Options{})
			check(t, err)
			defer records.Close()
			record, err := records.Load(t.Context(), key)
			check(t, err)
			if note := record.Outcome.Header.Get(noteHeader); !strings.Contains(note, "commit=") {
				t.Errorf("the old node replayed a record with the note %q, want one that identifies the commit", note)
			}

			const marks = "iceberg_idempotency_key_meta WHERE operation_binding LIKE 'commit without a key%'"
			db := openDatabase(t, recordsDSN)
			if countRows(t, db, marks) == 0 {
				t.Fatal("the commits left no mark")
			}
			_, err = db.ExecContext(t.Context(), "UPDATE iceberg_idempotency_key_meta SET expires_at = 1")
			check(t, err)
			testkit.Wait(t, "the old node to purge the marks", func() bool { return countRows(t, db, marks) == 0 })
		})
	}
}

// checkResentCommits commits to a new table on one node, and resends each commit to the other. It
// returns the key of its only keyed commit.
func checkResentCommits(t *testing.T, first, second, namespace string) (key string) {
	t.Helper()
	const duckDB = "duckdb/v2.0.0(linux_amd64) python/3.14"
	tables := "/v1/namespaces/" + namespace + "/tables"
	sendWithKey(t, first, 200, "POST /v1/namespaces", `{"namespace":["`+namespace+`"]}`)
	sendWithKey(t, first, 200, "POST "+tables, `{"name":"t",`+schema+`}`)
	key = uuid.Must(uuid.NewV7()).String()
	commits := []exchange{{userAgent: duckDB}, {userAgent: duckDB, Key: key}, {}}
	for i, commit := range commits {
		commit.Request, commit.Body = "POST "+tables+"/t", appendSnapshot(i+1)
		if got := send(t, first, commit); got.Status != 200 {
			t.Fatalf("commit %d returned %d %s, want 200", i+1, got.Status, got.Response)
		}
		if got := send(t, second, commit); got.Status != 200 || got.replayed != (commit.Key != "") {
			t.Errorf("the resend of commit %d returned %d %s, want 200; replayed: %v", i+1, got.Status, got.Response, got.replayed)
		}
	}
	want := len(commits) + 1
	got := send(t, second, exchange{Request: "POST " + tables + "/t", Body: appendSnapshot(want)})
	if snapshots := strings.Count(string(got.Response), `"manifest-list"`); got.Status != 200 || snapshots != want {
		t.Errorf("a later commit returned %d %s, want 200 with %d snapshots", got.Status, got.Response, want)
	}
	return key
}

// appendSnapshot returns the body of a table's nth commit.
func appendSnapshot(n int) string {
	parent := "null"
	if n > 1 {
		parent = fmt.Sprint(n - 1)
	}
	return fmt.Sprintf(`{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%s}],`+
		`"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":%[2]d,"sequence-number":%[2]d,"timestamp-ms":%[3]d,`+
		`"manifest-list":"snap-%[2]d.avro","summary":{"operation":"append"}}},`+
		`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[2]d}]}`, parent, n, time.Now().UnixMilli())
}
