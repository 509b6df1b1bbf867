package metadata_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

// storedTable is a table in a bucket that counts its reads.
type storedTable struct {
	memoryBucket
	reads  atomic.Int32
	outage atomic.Pointer[error] // canceled downloads may still read it after their request
	files  *metadata.Warehouse
	format int
	table  *metadata.Table
}

func (s *storedTable) Open(ctx context.Context, key string) (io.ReadCloser, int64, error) {
	s.reads.Add(1)
	if err := s.outage.Load(); err != nil {
		return nil, 0, *err
	}
	return s.memoryBucket.Open(ctx, key)
}

func newStoredTable(ctx context.Context, format int) *storedTable {
	s := &storedTable{format: format}
	s.files = must(metadata.OpenBucket("s3://lake/w/", s, nil))
	request := fmt.Appendf(nil, `{"name": "t", "properties": {"format-version": "%d"}, %s}`, format, schema)
	s.store(ctx, must(metadata.CreateTable(request, s.files.NewLocation())))
	return s
}

func (s *storedTable) store(ctx context.Context, next *metadata.Table) {
	must(0, s.files.Write(ctx, &next.File))
	s.files.CacheCommit(ctx, s.table, next)
	s.table = must(s.files.LoadTableForCommit(ctx, next.FileLocation()))
}

func (s *storedTable) commit(ctx context.Context, commit *metadata.Commit) error {
	next, err := commit.Apply(ctx, s.table)
	if err == nil && next != s.table {
		s.store(ctx, next)
	}
	return err
}

// newAppend returns an append to a branch. A parent of 0 requires that the branch doesn't exist.
func (s *storedTable) newAppend(branch string, id, parent, sequence int) *metadata.Commit {
	fields := fmt.Sprintf(`"snapshot-id": %d, "manifest-list": "%[1]d.avro", "timestamp-ms": 1`, id)
	head := "null"
	if parent != 0 {
		head = fmt.Sprint(parent)
		fields += `, "parent-snapshot-id": ` + head
	}
	if s.format > 1 {
		fields += fmt.Sprint(`, "sequence-number": `, sequence)
	}
	return must(metadata.ParseCommit(fmt.Appendf(nil, `{
		"requirements": [{"type": "assert-ref-snapshot-id", "ref": %q, "snapshot-id": %s}],
		"updates": [{"action": "add-snapshot", "snapshot": {%s}},
			{"action": "set-snapshot-ref", "ref-name": %[1]q, "type": "branch", "snapshot-id": %[4]d}]}`, branch, head, fields, id)))
}

func expire(id int) *metadata.Commit {
	return commitOf(`{"action": "remove-snapshots", "snapshot-ids": [%d]}`, id)
}

// maintain appends the snapshots 1 to n, and expires each one after the next append.
func (s *storedTable) maintain(ctx context.Context, n int) {
	for id := 1; id <= n; id++ {
		must(0, s.commit(ctx, s.newAppend("main", id, id-1, id)))
		must(0, s.commit(ctx, expire(id-1)))
	}
}

func TestLogDecidesCreationWithoutUUID(t *testing.T) {
	t.Parallel()
	s := newStoredTable(t.Context(), 2)
	s.maintain(t.Context(), 3)
	create := func(id int) error {
		return s.commit(t.Context(), must(metadata.ParseCommit(fmt.Appendf(nil, `{
			"requirements": [{"type": "assert-create"}],
			"updates": [{"action": "add-snapshot",
				"snapshot": {"snapshot-id": %d, "sequence-number": 1, "manifest-list": "%[1]d.avro", "timestamp-ms": 1}}]}`, id))))
	}
	if err := create(999); status(0, err) != 409 {
		t.Errorf("creation with another snapshot: got %v, want 409", err)
	}
	if err := create(1); !isStateUnknown(nil, err) {
		t.Errorf("creation with the expired snapshot: got %v, want state unknown", err)
	}
}

func TestLogSearchCost(t *testing.T) {
	t.Parallel()
	const appends, oldestInLog, roundTrip = 60, 10, 100 * time.Millisecond
	for format, maxReads := range map[int]int32{1: 100, 2: 7} {
		synctest.Test(t, func(t *testing.T) {
			s := newStoredTable(t.Context(), format)
			s.maintain(t.Context(), appends)
			s.delay = roundTrip
			for _, n := range []int{2, oldestInLog - 1, oldestInLog, 23, 35, 48, appends - 1, appends} {
				s.reads.Store(0)
				start := time.Now()
				err := s.commit(t.Context(), s.newAppend("main", 999, n-1, n))
				if n >= oldestInLog && status(0, err) != 409 || n < oldestInLog && !isStateUnknown(nil, err) {
					t.Errorf("format %d, conflict with snapshot %d: got %v", format, n, err)
				}
				synctest.Wait() // for canceled downloads
				reads := s.reads.Load()
				if reads > maxReads || time.Since(start) > 7*roundTrip || n == appends && reads > 0 {
					t.Errorf("format %d, conflict with snapshot %d: %d reads in %v", format, n, reads, time.Since(start))
				}
			}
		})
	}
}

func TestUnreadableLog(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for format := 1; format <= 2; format++ {
		s := newStoredTable(ctx, format)
		s.maintain(ctx, 5)
		outdated := s.newAppend("main", 999, 1, 2)
		for _, failure := range []error{fs.ErrNotExist, fs.ErrPermission, errors.New("connection reset"), runtime.Errorf(403, "", "Forbidden")} {
			s.outage.Store(&failure)
			if err := s.commit(ctx, outdated); !isStateUnknown(nil, err) {
				t.Errorf("format %d, %v: got %v", format, failure, err)
			}
		}
		s.outage.Store(nil)
		restarted := must(s.warehouse().LoadTableForCommit(ctx, s.table.FileLocation()))
		if got := status(outdated.Apply(ctx, restarted)); got != 409 {
			t.Errorf("format %d, after the outage: got %d", format, got)
		}
	}
}

// A registered table can have a log that omits the versions with the commit.
func TestLogWithGap(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for format := 1; format <= 2; format++ {
		s := newStoredTable(ctx, format)
		s.maintain(ctx, 6)
		var file map[string]json.RawMessage
		var log []json.RawMessage
		must(0, json.Unmarshal(s.table.JSON(), &file))
		must(0, json.Unmarshal(file["metadata-log"], &log))
		file["metadata-log"] = must(json.Marshal(slices.Delete(log, 2, 8)))
		s.objects.Store("w/edited.metadata.json", must(json.Marshal(file)))
		s.table = must(s.files.LoadTableForCommit(ctx, "s3://lake/w/edited.metadata.json"))
		if err := s.commit(ctx, s.newAppend("main", 2, 1, 2)); !isStateUnknown(nil, err) {
			t.Errorf("format %d: got %v", format, err)
		}
	}
}

// In any history of racing appends and expiries, an applied commit gets no 4xx, and a conflict gets
// 409 as long as the log is intact.
func TestRandomExpiry(t *testing.T) {
	t.Parallel()
	type attempt struct {
		commit       *metadata.Commit
		branch       string
		id, sequence int
		isApplied    bool
	}
	rapid.Check(t, func(t *rapid.T) {
		ctx := t.Context()
		s := newStoredTable(ctx, rapid.IntRange(1, 2).Draw(t, "format"))
		losesFiles := rapid.Bool().Draw(t, "loses files")
		heads := map[string]int{}
		lastSequence := 0
		send := func(a *attempt) {
			before := s.table
			err := s.commit(ctx, a.commit)
			switch {
			case a.isApplied:
				if s.table != before || err != nil && !isStateUnknown(nil, err) {
					t.Fatalf("applied snapshot %d: got %v", a.id, err)
				}
			case err == nil:
				a.isApplied = true
				heads[a.branch] = a.id
				lastSequence = max(lastSequence, a.sequence)
			case status(0, err) != 409 && !losesFiles:
				t.Fatalf("outdated snapshot %d: got %v", a.id, err)
			}
		}

		var attempts []*attempt
		for id := 1; id <= 12; id++ {
			a := &attempt{id: id, branch: rapid.SampledFrom([]string{"main", "audit"}).Draw(t, "branch")}
			a.sequence = lastSequence + rapid.IntRange(1, 2).Draw(t, "step")
			a.commit = s.newAppend(a.branch, id, heads[a.branch], a.sequence)
			attempts = append(attempts, a)
			send(attempts[max(0, id-rapid.IntRange(1, 2).Draw(t, "age"))])
			for range 3 {
				s.commit(ctx, expire(rapid.IntRange(1, id).Draw(t, "expired"))) // fails for the head of a branch
			}
			if losesFiles && rapid.Bool().Draw(t, "lost") {
				s.objects.Delete(keyOf(s.table))
			}
		}
		for _, a := range attempts {
			send(a)
		}
	})
}

// loadWithReader loads the table through an open function that calls before for each logged file.
func (s *storedTable) loadWithReader(ctx context.Context, before func() error) *metadata.Table {
	reader := metadata.NewReader(func(_ context.Context, location string) (fs.File, error) {
		if location != s.table.FileLocation() {
			if err := before(); err != nil {
				return nil, err
			}
		}
		content, _ := s.objects.Load(strings.TrimPrefix(location, "s3://lake/"))
		return fstest.MapFS{"file": {Data: content.([]byte)}}.Open("file")
	})
	return must(reader.LoadTableForCommit(ctx, s.table.FileLocation()))
}

// An open function may use the request's transaction, which runs one statement at a time.
func TestReaderOpensLogSequentially(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStoredTable(t.Context(), 1)
		s.maintain(t.Context(), 5)
		var running atomic.Int32
		table := s.loadWithReader(t.Context(), func() error {
			defer running.Add(-1)
			if running.Add(1) > 1 {
				return errors.New("the connection is busy")
			}
			<-time.After(time.Millisecond) // on the fake clock, this lets any other call start
			return nil
		})
		if got := status(s.newAppend("main", 999, 1, 2).Apply(t.Context(), table)); got != 409 {
			t.Errorf("got %d, want 409", got)
		}
	})
}

// The response for an unreadable file would claim that the commit was not applied.
func TestOpenErrorDoesNotReplaceStateUnknown(t *testing.T) {
	t.Parallel()
	s := newStoredTable(t.Context(), 2)
	s.maintain(t.Context(), 5)
	for _, failure := range []*runtime.Error{{Status: 501}, {Status: 503, NotApplied: true}} {
		table := s.loadWithReader(t.Context(), func() error { return failure })
		if _, err := s.newAppend("main", 2, 1, 2).Apply(t.Context(), table); !isStateUnknown(nil, err) {
			t.Errorf("after a %d: got %d", failure.Status, status(0, err))
		}
	}
}

// In format version 1, a tag on a snapshot with an expired parent leaves a gap in every version.
func TestConflictWithOlderGap(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := newStoredTable(ctx, 1)
	s.maintain(ctx, 2)
	must(0, s.commit(ctx, commitOf(`{"action": "set-snapshot-ref", "ref-name": "release", "type": "tag", "snapshot-id": 2},
		{"action": "set-properties", "updates": {"write.metadata.previous-versions-max": "5"}}`)))
	for id := 3; id <= 9; id++ {
		must(0, s.commit(ctx, s.newAppend("main", id, id-1, id)))
		s.commit(ctx, expire(id-1)) // fails for the tagged snapshot
	}
	if err := s.commit(ctx, s.newAppend("dropped", 999, 9, 10)); status(0, err) != 409 {
		t.Errorf("append to a missing branch: got %v", err)
	}
	if err := s.commit(ctx, s.newAppend("main", 999, 8, 9)); status(0, err) != 409 {
		t.Errorf("outdated append: got %v", err)
	}
}
