package work_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/work"
)

// stalledWriter is the response writer for a client that does not read.
type stalledWriter struct{ pipeWriter }

func (w stalledWriter) Write(p []byte) (int, error)         { return w.conn.Write(p) }
func (w stalledWriter) SetWriteDeadline(at time.Time) error { return w.conn.SetWriteDeadline(at) }

// Stalled readers count until they are overdue. Then they lose their connection to a waiting request.
func TestStalledReaders(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		shared bool
		status int
	}{"different tables": {false, 503}, "one table": {true, 200}} {
		synctest.Test(t, func(t *testing.T) {
			limit, text := work.NewLimit(8*megabyte), make([]byte, 3*megabyte)
			load := func(w http.ResponseWriter) {
				limit.Handler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					if w.Write([]byte("{")); c.shared {
						w.Write(text)
					} else {
						w.Write(make([]byte, len(text)))
					}
				}), 0).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
			}
			for range 2 {
				client, server := net.Pipe()
				defer client.Close()
				go load(stalledWriter{pipeWriter{httptest.NewRecorder(), server}})
			}
			for _, want := range []int{c.status, 200} {
				<-time.After(4 * time.Second)
				w := httptest.NewRecorder()
				if load(w); w.Code != want || want == 200 && w.Body.Len() != len(text)+1 {
					t.Errorf("%s: got %d with %d bytes, want %d", name, w.Code, w.Body.Len(), want)
				}
			}
		})
	}
}

// A replay holds metadata before it plans. Such requests must not wait for each other.
func TestPlansAfterMetadata(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		handler := work.NewLimit(4*megabyte).Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			first := work.Reserve(r.Context(), megabyte/2)
			<-time.After(time.Second)
			if second := work.ReservePlan(r.Context(), megabyte); first != nil || second != nil {
				t.Errorf("Reserve() = %v and ReservePlan() = %v, want both to succeed", first, second)
			}
			<-time.After(3 * time.Second)
		}), 0)
		var requests sync.WaitGroup
		for range 4 {
			requests.Go(func() { handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)) })
		}
		requests.Wait()
	})
}

// A plan reads the metadata of its table after its own reservation. The metadata must fit too, and fits beside any plans.
func TestMetadataAfterPlans(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var admitted atomic.Int64
		handler := work.NewLimit(32*megabyte).Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if err := work.ReservePlan(r.Context(), megabyte); err != nil {
				t.Error(err)
			}
			<-time.After(time.Second)
			if work.Reserve(r.Context(), 8*megabyte) == nil {
				admitted.Add(1)
			}
			<-time.After(5 * time.Second)
		}), 0)
		for round := range int64(2) {
			var requests sync.WaitGroup
			for range 8 {
				requests.Go(func() { handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)) })
			}
			if requests.Wait(); admitted.Swap(0) != 1 {
				t.Errorf("round %d: 16 MiB must have room for 8 plans and exactly one table", round)
			}
		}
	})
}
