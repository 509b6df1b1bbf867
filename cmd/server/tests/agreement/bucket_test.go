package agreement

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
)

// bucket is a minimal S3 endpoint that can suspend requests.
type bucket struct {
	objects   sync.Map // []byte by URL path
	uploads   atomic.Int64
	downloads atomic.Int64 // including suspended ones
	gate      atomic.Pointer[gate]
}

type gate struct {
	waiting atomic.Int64
	opened  chan struct{}
}

// suspend calls start and waits for at least count storage requests, which block until resume is
// called. Later requests are served normally.
func (b *bucket) suspend(t *testing.T, count int64, start func()) (resume func()) {
	t.Helper()
	g := &gate{opened: make(chan struct{})}
	resume = sync.OnceFunc(func() { close(g.opened) })
	t.Cleanup(resume)
	b.gate.Store(g)
	defer b.gate.Store(nil)

	start()
	testkit.Wait(t, "all requests to reach the bucket at once", func() bool { return g.waiting.Load() >= count })
	return resume
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if r.Method == http.MethodGet {
		b.downloads.Add(1)
	}
	// An earlier request's cleanup can arrive late, and must not count as a suspended request.
	isCleanup := r.Method == http.MethodDelete
	if g := b.gate.Load(); g != nil && !isCleanup && strings.HasSuffix(r.URL.Path, ".metadata.json") {
		g.waiting.Add(1)
		defer g.waiting.Add(-1)
		select {
		case <-g.opened:
		case <-r.Context().Done():
			return
		}
	}

	switch r.Method {
	case http.MethodPut:
		b.uploads.Add(1)
		b.objects.Store(r.URL.Path, content)
	case http.MethodDelete:
		b.objects.Delete(r.URL.Path)
	default:
		stored, ok := b.objects.Load(r.URL.Path)
		if !ok {
			http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
			return
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(stored.([]byte)))
	}
}
