package runtime_test

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	_ "github.com/onceberg/onceberg/runtime/echov4" // teaches the guard Echo's errors
	"github.com/onceberg/onceberg/store"
)

// outageStore reports driver.ErrBadConn as an outage of its database, as the SQL store does.
type outageStore struct{ store.Store }

func (outageStore) IsOutage(_ context.Context, err error) bool {
	return errors.Is(err, driver.ErrBadConn)
}

// resetInBody returns net/http's error for an HTTP/2 response that is aborted after its header.
func resetInBody(t *testing.T) error {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	response, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	_, err = io.ReadAll(response.Body)
	return err
}

func TestOutageInAuthorize(t *testing.T) {
	t.Parallel()
	const token = "s3cret"
	quote := errors.New("cannot check " + token)
	get := func(cause error) error {
		return &url.Error{Op: "Get", URL: "http://grants/?token=" + token, Err: cause}
	}
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}
	invalidURL := &url.Error{Op: "parse", URL: "http://grants/%" + token, Err: url.EscapeError("%s3")}
	for name, test := range map[string]struct {
		err   error
		cause string // in the log; empty if the error is a refusal
	}{
		"database":                 {fmt.Errorf("check %s: %w", token, driver.ErrBadConn), "bad connection"},
		"database, joined first":   {errors.Join(driver.ErrBadConn, quote), "bad connection"},
		"database, joined last":    {fmt.Errorf("%w: %w", quote, driver.ErrBadConn), "bad connection"},
		"refused connection":       {errors.Join(get(refused), quote), "connection refused"},
		"closed connection":        {get(io.EOF), "got no response"},
		"HTTP/2 reset":             {get(errors.New("stream error: stream ID 1; INTERNAL_ERROR")), "got no response"},
		"HTTP/2 reset in the body": {fmt.Errorf("%w: %w", quote, resetInBody(t)), "stream was reset"},
		"expired certificate":      {get(&tls.CertificateVerificationError{Err: errors.New("expired")}), "failed to verify"},
		"name lookup":              {fmt.Errorf("%w: %w", quote, &net.DNSError{Err: "server misbehaving", Name: "grants"}), "server misbehaving"},
		"deadline":                 {get(context.DeadlineExceeded), "deadline exceeded"},
		"other timeout":            {get(os.ErrDeadlineExceeded), "deadline exceeded"},
		"Echo's 503":               {echo.NewHTTPError(503, token), "status 503"},
		"Echo's 500":               {echo.NewHTTPError(500, token).SetInternal(get(refused)), "connection refused"},

		"refusal":           {err: quote},
		"truncated request": {err: fmt.Errorf("decode %s: %w", token, io.ErrUnexpectedEOF)},
		"invalid URL":       {err: invalidURL},
		"missing file":      {err: &os.PathError{Op: "open", Path: token, Err: os.ErrNotExist}},
		"Echo's 403":        {err: echo.NewHTTPError(403, token).SetInternal(refused)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := test.err
				o := newOperator(t, outageStore{newMemory(t)}, respondWith(200, "{}"), func(cfg *runtime.Config) {
					cfg.Authorize = func(context.Context, *runtime.Request) error { return err }
				})
				keyed := request{key: newKey()}
				for i, r := range []request{keyed, {}, {method: http.MethodGet, path: tablePath}} {
					got := o.send(r)
					if test.cause == "" {
						got.wantError(403, "ForbiddenException")
					} else if got.Code != 503 || got.Header().Get("Retry-After") == "" || strings.Count(o.lines.String(), test.cause) != i+1 {
						t.Errorf("request %d: got %d %v, want 503 with Retry-After, and %q in the log:\n%s", i, got.Code, got.Header(), test.cause, o.lines)
					}
					if strings.Contains(got.Body.String()+o.lines.String(), token) {
						t.Errorf("request %d: the token is in the response or the log: %s\n%s", i, got.Body, o.lines)
					}
				}
				err = nil
				o.send(keyed).want(200, "{}")
				o.wantRuns(1)
			})
		})
	}
}
