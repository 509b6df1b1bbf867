package main

import (
	"fmt"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// The server migrates, applies and replays behind a pooler, with a DSN in pgdriver's form.
func TestBehindPgBouncer(t *testing.T) {
	t.Parallel()
	dsn := testdb.PgBouncer(t, testdb.Postgres(t).Database(t)) + "&search_path=public&read_timeout=1m"
	args := []string{"--idempotency.enabled", "--catalog.dsn=" + dsn, "--catalog.warehouse=file://" + t.TempDir()}
	migrateDatabase(t, args)
	p := start(t, args...)
	var clients sync.WaitGroup
	for i := range 12 {
		name, key := fmt.Sprint("n", i), newKey(t)
		clients.Go(func() {
			first, second := p.createNamespace(name, key), p.createNamespace(name, key)
			if first.status != 200 || second.header.Get("Idempotency-Replayed") != "true" {
				t.Errorf("request returned %d %s and its retry %d %s, want 200 and a replay", first.status, first.text, second.status, second.text)
			}
		})
	}
	clients.Wait()
}
