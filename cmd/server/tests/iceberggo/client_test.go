package iceberggo

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/testkit"
)

// testCatalog is a single-table catalog that lets iceberg-go's client commit through the metadata
// engine.
type testCatalog struct {
	mu      sync.Mutex
	store   *files.Store
	current *tables.Table
	commits int
}

func newTestCatalog(t *testing.T, version string) *testCatalog {
	t.Helper()
	request, err := tables.ParseCreate([]byte(`{"name":"t","schema":` + twoColumns + `,"properties":{"format-version":"` + version +
		`","commit.retry.num-retries":"20","commit.retry.min-wait-ms":"1","commit.retry.max-wait-ms":"50"}}`))
	if err != nil {
		t.Fatal(err)
	}
	created, err := request.Build("file:"+testkit.URLSafeTempDir(t), time.Now(), uuid.NewString)
	if err != nil {
		t.Fatal(err)
	}
	s := &testCatalog{store: files.NewStore(nil), current: created}
	if err := s.store.Write(t.Context(), created.MetadataLocation, created.Metadata); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *testCatalog) fs(context.Context) (iceio.IO, error) { return iceio.LocalFS{}, nil }

// LoadTable implements [table.CatalogIO].
func (s *testCatalog) LoadTable(ctx context.Context, id table.Identifier) (*table.Table, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return table.NewFromLocation(ctx, id, s.current.MetadataLocation, s.fs, s)
}

// CommitTable implements [table.CatalogIO]. It encodes the commit as JSON, as a REST client does.
func (s *testCatalog) CommitTable(
	ctx context.Context, _ table.Identifier, requirements []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	body, err := json.Marshal(map[string]any{"requirements": requirements, "updates": updates})
	if err != nil {
		return nil, "", err
	}
	commit, err := tables.ParseCommit(body)
	if err != nil {
		return nil, "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	result, err := commit.Apply(ctx, s.current, time.Now(), uuid.NewString)
	if fault.Is(err, fault.CommitFailed) {
		return nil, "", table.ErrCommitFailed
	}
	if err != nil {
		return nil, "", err
	}
	if result.Changed {
		if err := s.store.Write(ctx, result.Table.MetadataLocation, result.Table.Metadata); err != nil {
			return nil, "", err
		}
		s.current, s.commits = result.Table, s.commits+1
	}
	metadata, err := table.ParseMetadataBytes(s.current.Metadata)
	return metadata, s.current.MetadataLocation, err
}

func threeRows(t *testing.T) arrow.Table {
	t.Helper()
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil)
	rows, err := array.TableFromJSON(memory.DefaultAllocator, schema, []string{`[{"id":1},{"id":2},{"id":3}]`})
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// iceberg-go's client appends rows, changes the schema, spec, order and format version, expires snapshots, and reads all
// rows.
func TestClient(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"1", "2", "3"} {
		t.Run("v"+version, func(t *testing.T) {
			t.Parallel()
			s := newTestCatalog(t, version)
			ctx := t.Context()
			loaded, err := s.LoadTable(ctx, table.Identifier{"ns", "t"})
			if err != nil {
				t.Fatal(err)
			}
			for range 3 {
				if loaded, err = loaded.AppendTable(ctx, threeRows(t), 10, iceberg.Properties{"note": "n"}); err != nil {
					t.Fatal(err)
				}
			}
			loaded = evolve(t, loaded)
			if loaded, err = loaded.AppendTable(ctx, threeRows(t), 10, nil); err != nil {
				t.Fatal(err)
			}
			read, err := loaded.Scan().ToArrowTable(ctx)
			if err != nil {
				t.Fatal(err)
			}
			defer read.Release()
			if read.NumRows() != 12 {
				t.Errorf("read %d rows, want 12", read.NumRows())
			}
			expire := loaded.NewTransaction()
			if err := expire.ExpireSnapshots(table.WithOlderThan(0), table.WithRetainLast(1)); err != nil {
				t.Fatal(err)
			}
			if loaded, err = expire.Commit(ctx); err != nil {
				t.Fatal(err)
			}
			if n := len(loaded.Metadata().Snapshots()); n != 1 {
				t.Errorf("%d snapshots remain, want 1", n)
			}
			if _, err := tables.ParseFile("x", s.current.Metadata); err != nil {
				t.Error(err)
			}
		})
	}
}

func evolve(t *testing.T, loaded *table.Table) *table.Table {
	t.Helper()
	change := loaded.NewTransaction()
	if err := change.UpdateSchema(true, false).AddColumn([]string{"more"}, iceberg.StringType{}, "added", false, nil).Commit(); err != nil {
		t.Fatal(err)
	}
	if err := change.SetProperties(iceberg.Properties{"a": "b"}); err != nil {
		t.Fatal(err)
	}
	order, err := table.NewSortOrder(1, []table.SortField{{
		SourceIDs: []int{1}, Transform: iceberg.IdentityTransform{}, Direction: table.SortASC, NullOrder: table.NullsFirst,
	}})
	if err != nil {
		t.Fatal(err)
	}
	if err := change.ReplaceSortOrder(order); err != nil {
		t.Fatal(err)
	}
	if err := change.UpdateSpec(true).AddField("id", iceberg.BucketTransform{NumBuckets: 4}, "id_bucket").Commit(); err != nil {
		t.Fatal(err)
	}
	changed, err := change.Commit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return changed
}

// Concurrent writers lose no rows: after a conflict, the client creates its snapshot again.
func TestConcurrentClients(t *testing.T) {
	t.Parallel()
	s := newTestCatalog(t, "2")
	const writers = 4
	failures := make(chan error)
	for range writers {
		go func() {
			loaded, err := s.LoadTable(t.Context(), table.Identifier{"ns", "t"})
			if err == nil {
				_, err = loaded.AppendTable(t.Context(), threeRows(t), 10, nil)
			}
			failures <- err
		}()
	}
	for range writers {
		if err := <-failures; err != nil {
			t.Error(err)
		}
	}
	loaded, err := s.LoadTable(t.Context(), table.Identifier{"ns", "t"})
	if err != nil {
		t.Fatal(err)
	}
	read, err := loaded.Scan().ToArrowTable(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer read.Release()
	if read.NumRows() != 3*writers || s.commits != writers {
		t.Errorf("got %d rows from %d commits, want %d from %d", read.NumRows(), s.commits, 3*writers, writers)
	}
}

// A purge finds all files in the directory of a table.
func TestPurgeOfClientTable(t *testing.T) {
	t.Parallel()
	s := newTestCatalog(t, "2")
	loaded, err := s.LoadTable(t.Context(), table.Identifier{"ns", "t"})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if loaded, err = loaded.AppendTable(t.Context(), threeRows(t), 10, nil); err != nil {
			t.Fatal(err)
		}
	}
	all := s.store.IO(t.Context())
	purgeable, err := purge(t.Context(), s.current, all)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.store.Delete(t.Context(), purgeable...); err != nil {
		t.Fatal(err)
	}
	if left := filesUnder(t, strings.TrimPrefix(loaded.Location(), "file:")); len(left) > 0 {
		t.Errorf("files remain: %v", left)
	}
}
