// These tests need iceberg-go. The metadata engine's other tests are in the root module.
package iceberggo

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

const (
	start      = int64(1_700_000_000_000)
	twoColumns = `{"type":"struct","schema-id":7,"fields":[
		{"id":10,"name":"id","type":"long","required":true},{"id":20,"name":"ts","type":"timestamp","required":false}]}`
)

func at(ms int64) time.Time { return time.UnixMilli(ms) }

func join(updates ...string) string { return strings.Join(updates, ",") }

func setRef(name string, id int64, more string) string {
	return fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":%q,"type":"branch","snapshot-id":%d%s}`, name, id, more)
}

func tryApply(base *tables.Table, updates string) (*tables.Result, error) {
	commit, err := tables.ParseCommit([]byte(`{"updates":[` + updates + `]}`))
	if err != nil {
		return nil, err
	}
	return commit.Apply(context.Background(), base, at(start+1000), metadatatest.UUIDs())
}

// apply applies updates, and checks that iceberg-go can read the result.
func apply(t *testing.T, base *tables.Table, updates string) *tables.Table {
	t.Helper()
	result, err := tryApply(base, updates)
	if err == nil {
		_, err = table.ParseMetadataBytesDeferredSnapshots(result.Table.Metadata)
	}
	if err != nil {
		t.Fatalf("apply %s: %v", updates, err)
	}
	return result.Table
}

// BenchmarkParse measures how long iceberg-go parses a table, for comparison with the benchmarks of the engine.
func BenchmarkParse(b *testing.B) {
	text := metadatatest.WithSnapshots("file:/t", 2, 1000)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := table.ParseMetadataBytes(text); err != nil {
			b.Fatal(err)
		}
	}
}
