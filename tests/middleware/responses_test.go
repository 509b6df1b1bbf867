package middleware

import (
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/klauspost/compress/zstd"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const createTable = "POST /v1/namespaces/n/tables"

func TestSameRequestWithAndWithoutKey(t *testing.T) {
	readBody := func(_ context.Context, r *runtime.Request) error { _, err := r.Body(); return err }
	forEachServer(t, runtime.Config{Authorize: readBody}, func(t *testing.T, wrap wrapper) {
		server := wrap(func(w http.ResponseWriter, r *http.Request) error {
			body, err := io.ReadAll(r.Body)
			_, hasDeadline := r.Context().Deadline()
			tx, _ := sqlstore.Tx(r.Context())
			r.Header.Del("Idempotency-Key")
			fmt.Fprintln(w, r.URL, r.Header, r.ContentLength, string(body), err, hasDeadline, tx != nil)
			return nil
		})
		headers := []string{"Content-Encoding", "own", "Accept-Encoding", "br, gzip;q=0.5"}
		without := send(server, "POST /v1/namespaces?a=b", "", headers...).Body.String()
		with := send(server, "POST /v1/namespaces?a=b", newKey(), headers...).Body.String()
		if with != without || !strings.Contains(with, requestBody) || !strings.Contains(with, "Accept-Encoding:[gzip;q=0.5]") {
			t.Errorf("want the handler to see the original request in both cases\nwith a key: %swithout: %s", with, without)
		}
	})
}

func TestCompressedResponse(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		for _, coding := range []struct {
			name   string
			writer func(io.Writer) io.WriteCloser
		}{
			{"gzip", func(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }},
			{"deflate", func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }},
			{"deflate", func(w io.Writer) io.WriteCloser { z, _ := flate.NewWriter(w, 1); return z }},
			{"zstd", func(w io.Writer) io.WriteCloser { z, _ := zstd.NewWriter(w, zstd.WithWindowSize(1<<10)); return z }},
		} {
			server, key := wrap(func(w http.ResponseWriter, _ *http.Request) error {
				w.Header().Set("Content-Type", "application/json")
				w.Header().Set("Content-Encoding", coding.name)
				z := coding.writer(w)
				io.WriteString(z, `{"config":{"a":"b","token":"secret"}}`)
				return z.Close()
			}), newKey()
			first, retry, config := send(server, createTable, key), send(server, createTable, key), send(server, "GET /v1/config", "")
			wantResponse(t, retry, 200, `{"config":{"a":"b"}}`, true)
			wantResponse(t, config, 200, `{"config":{"a":"b","token":"secret"},"idempotency-key-lifetime":"PT30M"}`, false)
			if first.Header().Get("Content-Encoding") != coding.name || retry.Header().Get("Content-Encoding")+config.Header().Get("Content-Encoding") != "" {
				t.Errorf("got headers %v (first), %v (retry) and %v (config), want Content-Encoding %s only on the first",
					first.Header(), retry.Header(), config.Header(), coding.name)
			}
		}
	})
}

func TestFlush(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		server, key := wrap(func(w http.ResponseWriter, _ *http.Request) error {
			io.WriteString(w, `{"a":`)
			w.(http.Flusher).Flush()
			io.WriteString(w, `1}`)
			return http.NewResponseController(w).Flush()
		}), newKey()
		wantResponse(t, send(server, createTable, ""), 200, `{"a":1}`, false)
		wantResponse(t, send(server, createTable, key), 200, `{"a":1}`, false)
		wantResponse(t, send(server, createTable, key), 200, `{"a":1}`, true)
		if !send(server, "GET /v1/namespaces", "").Flushed || send(server, createTable, newKey()).Flushed {
			t.Error("a read must stream, and a response with a key must wait for its record")
		}
	})
}

func TestHandlerErrorIsMappedAndReplayed(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		server, key := wrap(func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Set("Content-Type", "application/json")
			return errors.New("exists")
		}), newKey()
		for _, request := range []string{createTable, "GET /v1/config", "GET /v1/namespaces", "POST /other"} {
			wantResponse(t, send(server, request, ""), 409, "exists", false)
			wantResponse(t, send(server, request, key), 409, "exists", false)
			wantResponse(t, send(server, request, key), 409, "exists", request == createTable)
		}
	})
}

func TestConfig(t *testing.T) {
	forEachServer(t, runtime.Config{}, func(t *testing.T, wrap wrapper) {
		for own, want := range map[string]string{
			`{"defaults":{"a":"<"},"n":9007199254740993}`: `{"defaults":{"a":"<"},"idempotency-key-lifetime":"PT30M","n":9007199254740993}`,
			`{"idempotency-key-lifetime":"P1D"}`:          `{"idempotency-key-lifetime":"PT30M"}`,
			`null`:                                        `null`,
		} {
			got := send(wrap(func(w http.ResponseWriter, _ *http.Request) error {
				w.Header().Set("Content-Length", fmt.Sprint(len(own)))
				_, err := io.WriteString(w, own)
				return err
			}), "GET /iceberg/v1/config?warehouse=w", "")
			wantResponse(t, got, 200, want, false)
			if length := got.Result().ContentLength; length != -1 && length != int64(got.Body.Len()) {
				t.Errorf("Content-Length = %d, want the length of %s", length, got.Body)
			}
		}
	})
}

func TestAuthorizeBeforeReplay(t *testing.T) {
	authorize := func(_ context.Context, r *runtime.Request) error {
		if r.HTTP().Header.Get("Role") != "admin" {
			return errors.New("no rights")
		}
		return nil
	}
	forEachServer(t, runtime.Config{Authorize: authorize}, func(t *testing.T, wrap wrapper) {
		server, key := wrap(succeed), newKey()
		for _, request := range []string{createTable, "GET /v1/namespaces"} {
			if first, retry := send(server, request, key, "Role", "admin"), send(server, request, key); first.Code != 200 || retry.Code != 403 {
				t.Errorf("%s returned %d, then %d without permission; want 200, then 403", request, first.Code, retry.Code)
			}
		}
	})
}

// The guard must get the error itself. From the status alone, the outcome of the first attempt would be unknown.
func TestGuardSeesEchoHandlerError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var err error = &runtime.Error{Status: 500, NotApplied: true}
		e, key := echo.New(), newKey()
		e.Use(echov4.Middleware(newGuard(t, runtime.Config{}), generated.Operations))
		e.Any("/*", func(echo.Context) error { return err })
		wantResponse(t, send(e, createTable, key), 500, `{"message":"Internal Server Error"}`, false)
		err = echo.ErrConflict
		wantResponse(t, send(e, createTable, key), 409, `{"message":"Conflict"}`, false)
	})
}
