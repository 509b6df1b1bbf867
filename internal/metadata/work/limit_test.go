package work_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
)

const megabyte = 1 << 20

// request describes the work of a request.
type request struct {
	body, metadata int64
	chunked        bool
	slowReader     bool // the client waits while it reads the response; otherwise the handler waits
}

// serve runs the request and returns the handler's error. The request ends when done is closed.
func (q request) serve(t *testing.T, limit *work.Limit, done <-chan struct{}) (err error) {
	body := bytes.NewReader(make([]byte, q.body))
	r := httptest.NewRequest(http.MethodPost, "/", body)
	if q.chunked {
		r.ContentLength = -1
	}
	limit.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err = io.ReadAll(r.Body); err == nil {
			err = work.Reserve(r.Context(), q.metadata)
		}
		if q.slowReader {
			io.WriteString(w, "{")
		}
		<-done
	}), megabyte).ServeHTTP(recorder{httptest.NewRecorder()}, r)
	if body.Len() > 0 {
		t.Errorf("%+v: the client could not send its whole body", q)
	}
	return err
}

type recorder struct{ http.ResponseWriter }

func (recorder) SetReadDeadline(time.Time) error { return nil }

func TestLimit(t *testing.T) {
	t.Parallel()
	for _, large := range []request{
		{body: megabyte},
		{body: 5 * megabyte},
		{body: 100_000, chunked: true},
		{metadata: megabyte},
		{body: megabyte, metadata: megabyte, slowReader: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			limit, later, atOnce := work.NewLimit(4*megabyte), make(chan struct{}), make(chan struct{})
			close(atOnce)
			for range 2 {
				go func() {
					if err := large.serve(t, limit, later); err != nil {
						t.Errorf("%+v within the limit: %v", large, err)
					}
				}()
			}
			synctest.Wait()
			if err := (request{body: 1000, metadata: 1000, chunked: true}).serve(t, limit, atOnce); err != nil {
				t.Errorf("a small request: %v", err)
			}
			refusal, refused := errors.AsType[*runtime.Error](large.serve(t, limit, atOnce))
			if !refused || refusal.Status != 503 || refusal.RetryAfter == 0 {
				t.Errorf("%+v beyond the limit: %v", large, refusal)
			}
			time.AfterFunc(time.Second, func() { close(later) })
			if err := large.serve(t, limit, later); err != nil {
				t.Errorf("%+v does not wait: %v", large, err)
			}
		})
	}
}

// pipeWriter is the response writer of a request whose body arrives through conn.
type pipeWriter struct {
	http.ResponseWriter
	conn net.Conn
}

func (w pipeWriter) SetReadDeadline(at time.Time) error { return w.conn.SetReadDeadline(at) }

// Many clients see the 503 only if they can send their whole body.
func TestRejectedSenderOnSlowLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const seconds, perSecond = 48, megabyte / 4
		results := make(chan error, 2)
		handler := work.NewLimit(megabyte).Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, err := io.Copy(io.Discard, r.Body)
			results <- err
		}), seconds*perSecond)
		sent := make(chan error)
		for range 2 {
			client, server := net.Pipe()
			go func() {
				defer server.Close()
				handler.ServeHTTP(pipeWriter{httptest.NewRecorder(), server}, httptest.NewRequest(http.MethodPost, "/", server))
			}()
			go func() {
				defer client.Close()
				var err error
				for i := 0; i < seconds && err == nil; i++ {
					<-time.After(time.Second)
					_, err = client.Write(make([]byte, perSecond))
				}
				sent <- err
			}()
		}
		if err := errors.Join(<-sent, <-sent); err != nil {
			t.Errorf("a client could not send its body: %v", err)
		}
		if first, second := <-results, <-results; first == nil || second != nil {
			t.Errorf("want a refusal and a success, got %v and %v", first, second)
		}
	})
}

// Two senders stall and fill the limit. One of them loses its place, and a quick sender gets it.
func TestFastSenderOvertakesStalledSenders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limit := work.NewLimit(megabyte)
		handler := limit.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }), megabyte)
		for range 2 {
			client, server := net.Pipe()
			defer client.Close()
			go handler.ServeHTTP(pipeWriter{httptest.NewRecorder(), server}, httptest.NewRequest(http.MethodPost, "/", server))
			client.Write(make([]byte, megabyte/2))
		}
		synctest.Wait()
		atOnce := make(chan struct{})
		close(atOnce)
		if err := (request{body: megabyte}).serve(t, limit, atOnce); err != nil {
			t.Error(err)
		}
	})
}
