package metadata_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/database/rollback"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

// memoryBucket is a Bucket for tests with a fake clock. TestS3Starter in cmd/gen/interop uses MinIO.
type memoryBucket struct {
	objects sync.Map
	delay   time.Duration
	// failure is the result of Open, and of Create after it has stored its object.
	failure error
}

func (b *memoryBucket) wait(ctx context.Context) error {
	select {
	case <-time.After(b.delay):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (b *memoryBucket) Open(ctx context.Context, key string) (io.ReadCloser, int64, error) {
	if err := errors.Join(b.wait(ctx), b.failure); err != nil {
		return nil, 0, err
	}
	stored, ok := b.objects.Load(key)
	if !ok {
		return nil, 0, &fs.PathError{Op: "open", Path: key, Err: fs.ErrNotExist}
	}
	content := bytes.NewReader(stored.([]byte))
	return io.NopCloser(content), content.Size(), nil
}

func (b *memoryBucket) Create(ctx context.Context, key string, content []byte) error {
	if err := b.wait(ctx); err != nil {
		return err
	}
	if _, exists := b.objects.LoadOrStore(key, content); exists {
		return fs.ErrExist
	}
	return b.failure
}

func (b *memoryBucket) Delete(ctx context.Context, key string) error {
	if err := b.wait(ctx); err != nil {
		return err
	}
	b.objects.Delete(key)
	return nil
}

func (b *memoryBucket) warehouse() *metadata.Warehouse {
	return must(metadata.OpenBucket("s3://lake/w/", b, nil))
}

func keyOf(table *metadata.Table) string { return strings.SplitN(table.FileLocation(), "/", 4)[3] }

type undoList []func()

func (l *undoList) OnRollback(undo func()) { *l = append(*l, undo) }

// writeAndRollBack writes a table in a request that is canceled and then rolled back, and returns
// the write's status.
func writeAndRollBack(ctx context.Context, w *metadata.Warehouse, table *metadata.Table) int {
	var list undoList
	ctx, cancel := context.WithCancel(context.WithValue(ctx, rollback.Key{}, &list))
	err := w.Write(ctx, &table.File)
	cancel()
	for _, undo := range list {
		undo()
	}
	return status(0, err)
}

func TestBucketLocations(t *testing.T) {
	t.Parallel()
	bucket := new(memoryBucket)
	w := bucket.warehouse()
	for want, locations := range map[int][]string{
		200: {w.NewLocation(), "s3://lake/w/t/", "s3a://lake/w/t", "s3n://lake/w/t", "s3://lake/w/a%20b c%", "s3://lake/w/..a/é"},
		400: {
			"s3://other/w/t", "s3://lake2/w/t", "s3://lake/w2/t", "s3://lake/W/t", "gs://lake/w/t", "s3://user@lake/w/t", "s3://lake:1/w/t",
			"s3://lake", "s3://lake//w/t", "s3://lake/w//t", "s3://lake/w/../t", "s3://lake/w/t/..", "s3://lake/w/./t", "s3://lake/w/%2E%2e/t",
			"s3://lake/w/..%2ft", "s3://lake/w/a#b", "s3://lake/w/a?b", `s3://lake/w/a\b`, "s3://lake/w/a\nb", "w/t", t.TempDir(),
			"s3://lake/w/" + strings.Repeat("x", 1000),
		},
	} {
		for _, location := range locations {
			table := tableAt(location, false)
			written := status(0, w.Write(t.Context(), &table.File))
			registered := status(w.ParseTable(t.Context(), table.FileLocation()))
			asNamespace := status(0, w.CheckNamespaceLocation(location))
			if written != want || registered != want || asNamespace != want {
				t.Errorf("%.50q: write %d, registration %d, namespace %d; want %d", location, written, registered, asNamespace, want)
			}
		}
	}
	for _, location := range []string{"s3://lake/w", "s3://other/t"} {
		if got := status(0, w.Write(t.Context(), &tableAt(location, true).File)); got != 400 {
			t.Errorf("a staged table at %s: %d", location, got)
		}
		bucket.objects.Store("w/foreign.json", tableAt(location, false).Content())
		if got := status(w.ParseTable(t.Context(), "s3://lake/w/foreign.json")); got != 400 {
			t.Errorf("the registration of a table at %s: %d", location, got)
		}
	}
}

func TestOpenBucket(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"", "lake", "s3://", "s3:///w", "file:///w", "s3://lake//w", "s3://lake/..", "s3://lake/w?secret", "s3://a:secret@lake/w"} {
		if _, err := metadata.OpenBucket(location, new(memoryBucket), nil); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("OpenBucket(%q) error = %v, want an error that omits the secret", location, err)
		}
	}
	local := must(metadata.OpenWarehouse([]string{t.TempDir()}))
	first := must(metadata.OpenBucket("s3a://first", new(memoryBucket), local))
	w := must(metadata.OpenBucket("abfss://second@account.example/w", new(memoryBucket), first))
	for _, writer := range []*metadata.Warehouse{local, first, w} {
		table := tableAt(writer.NewLocation(), false)
		must(0, writer.Write(t.Context(), &table.File))
		if _, err := w.LoadTable(t.Context(), table.FileLocation()); err != nil {
			t.Error(err)
		}
	}
}

func TestRollbackDeletesOnlyAfterFailedWrite(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	bucket := new(memoryBucket)
	w := bucket.warehouse()
	check := func(name string, table *metadata.Table, want int, mustStay bool) {
		got := writeAndRollBack(ctx, w, table)
		_, stays := bucket.objects.Load(keyOf(table))
		if got != want || stays != mustStay {
			t.Errorf("%s: status %d, want %d; the object stays: %t", name, got, want, stays)
		}
	}
	stored := tableAt(w.NewLocation(), false)
	must(0, w.Write(ctx, &stored.File))
	check("a file of an earlier request", stored, 200, true)
	check("a registered file", must(w.ParseTable(ctx, stored.FileLocation())), 200, true)
	check("a commit", must(appendSnapshot(1).Apply(ctx, stored)), 200, true)

	repeated := tableAt(w.NewLocation(), false)
	bucket.objects.Store(keyOf(repeated), repeated.Content())
	check("a repeated upload", repeated, 200, true)

	taken := tableAt(w.NewLocation(), false)
	bucket.objects.Store(keyOf(taken), append(bytes.Clone(taken.Content()), ' '))
	check("another file with the name", taken, 503, true)

	bucket.failure = io.ErrUnexpectedEOF
	check("an unknown outcome", tableAt(w.NewLocation(), false), 503, false)

	var list undoList
	inRequest := context.WithValue(ctx, rollback.Key{}, &list)
	retried := tableAt(w.NewLocation(), false)
	first := w.Write(inRequest, &retried.File)
	bucket.failure = nil
	second := w.Write(inRequest, &retried.File)
	for _, undo := range list {
		undo()
	}
	if _, stays := bucket.objects.Load(keyOf(retried)); first == nil || second != nil || !stays {
		t.Errorf("two writes of one file return %v and %v; the object stays: %t", first, second, stays)
	}
}

func TestHighLatencyBucket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		bucket := &memoryBucket{delay: 100 * time.Millisecond}
		w := bucket.warehouse()
		table := tableAt(w.NewLocation(), false)
		must(0, w.Write(ctx, &table.File))
		start := time.Now()
		for id := range 10 {
			current := must(w.LoadTableForCommit(ctx, table.FileLocation()))
			table = must(appendSnapshot(id+1).Apply(ctx, current))
			must(0, w.Write(ctx, &table.File))
			w.CacheCommit(ctx, current, table)
			must(w.LoadTable(ctx, table.FileLocation()))
		}
		if got := time.Since(start); got != 11*bucket.delay {
			t.Errorf("ten commits and loads took %v, want one download and ten uploads", got)
		}
	})
}

func TestUnresponsiveBucket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := (&memoryBucket{delay: time.Hour}).warehouse()
		for deadline, want := range map[time.Duration]time.Duration{0: 0, time.Second: 4 * time.Second, time.Hour: 63 * time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			table := tableAt(w.NewLocation(), false)
			start := time.Now()
			written := writeAndRollBack(ctx, w, table)
			loaded := status(w.LoadTable(ctx, table.FileLocation()))
			cancel()
			if written != 503 || loaded != 503 || time.Since(start) != want {
				t.Errorf("deadline %v: write %d and load %d after %v, want 503 after %v", deadline, written, loaded, time.Since(start), want)
			}
		}
		// synctest fails if a deletion is still running after its time limit.
		time.Sleep(30 * time.Second) //nolint:forbidigo // the clock is fake
	})
}

func TestReplacedObjectIsRegisteredAgain(t *testing.T) {
	t.Parallel()
	bucket := new(memoryBucket)
	w := bucket.warehouse()
	otherNode := bucket.warehouse()
	for key, loader := range map[string]*metadata.Warehouse{"w/t/v1.metadata.json": otherNode, keyOf(tableAt(w.NewLocation(), false)): w} {
		for range 2 {
			bucket.objects.Store(key, tableAt("s3://lake/w/t", false).Content())
			want := must(w.ParseTable(t.Context(), "s3://lake/"+key))
			if got := must(loader.LoadTable(t.Context(), want.FileLocation())); got.UUID() != want.UUID() {
				t.Errorf("%s: the load has returned the replaced file", key)
			}
		}
	}
}

func TestBucketErrors(t *testing.T) {
	t.Parallel()
	noToken := fmt.Errorf("get credentials: %w", &fs.PathError{Op: "open", Path: "token", Err: fs.ErrNotExist})
	for failure, want := range map[error]int{nil: 404, fs.ErrNotExist: 404, noToken: 503, io.EOF: 503} {
		w := (&memoryBucket{failure: failure}).warehouse()
		if got := status(w.ParseTable(t.Context(), "s3://lake/w/missing.json")); got != want {
			t.Errorf("%v: got %d, want %d", failure, got, want)
		}
	}
}

func TestWriteErrorIsAlwaysAResponse(t *testing.T) {
	t.Parallel()
	for _, cause := range []error{
		fs.ErrExist, &fs.PathError{Op: "open", Err: fs.ErrExist}, fs.ErrNotExist, context.Canceled, context.DeadlineExceeded, runtime.Errorf(503, "", "busy"),
	} {
		err := metadata.WriteError("s3://lake/file", cause)
		got, ok := errors.AsType[*runtime.Error](err)
		if !ok {
			t.Fatalf("WriteError(%v) = %v, want a *runtime.Error", cause, err)
		}
		if got.Status != 503 || !got.NotApplied || !errors.Is(err, cause) {
			t.Errorf("WriteError(%v) = %+v, want a 503 with NotApplied that wraps the cause", cause, *got)
		}
	}
}

// codedError mimics a non-AWS SDK error that has the same ErrorCode method as AWS errors.
type codedError string

func (e codedError) Error() string     { return string(e) }
func (e codedError) ErrorCode() string { return string(e) }

func TestErrorConvertedFromOtherSDK(t *testing.T) {
	t.Parallel()
	for meaning, want := range map[error]int{fs.ErrNotExist: 404, fs.ErrPermission: 500, io.EOF: 503} {
		w := (&memoryBucket{failure: fmt.Errorf("%w: %w", meaning, codedError("OwnCode"))}).warehouse()
		_, err := w.ParseTable(t.Context(), "s3://lake/w/missing.json")
		if got, ok := errors.AsType[*runtime.Error](err); !ok || got.Status != want {
			t.Errorf("%v: got %v, want %d", meaning, err, want)
		}
	}
}

func TestRejectedLocationHidesSecrets(t *testing.T) {
	t.Parallel()
	w := new(memoryBucket).warehouse()
	for location, want := range map[string]string{
		"s3a://key:se/cret@lake/w/t": `"s3a://key:xxxxx@lake/w/t"`,
		"s3://lake/w/t?sig=secret":   `"s3://lake/w/t?xxxxx"`,
		"abfss://lake@account/w/t":   `"abfss://lake@account/w/t"`,
	} {
		if err := w.CheckNamespaceLocation(location); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestSlowDeletionContinuesAfterResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		bucket := &memoryBucket{delay: 10 * time.Second, failure: io.ErrUnexpectedEOF}
		w := bucket.warehouse()
		table := tableAt(w.NewLocation(), false)
		writeAndRollBack(t.Context(), w, table)
		time.Sleep(bucket.delay) //nolint:forbidigo // the clock is fake
		if _, stays := bucket.objects.Load(keyOf(table)); stays {
			t.Error("the unused file stays")
		}
	})
}
