package middleware

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	echo4 "github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

// echoMiddleware lists Echo's own middleware that changes a request, its writer or its error.
var echoMiddleware = map[string]struct {
	use       echo4.MiddlewareFunc
	onlyAt    string // the only supported position, if any
	urlSuffix string
}{
	"BodyDump":            {use: middleware.BodyDump(func(echo4.Context, []byte, []byte) {}), onlyAt: "after authentication"},
	"BodyLimit":           {use: middleware.BodyLimit("1K")},
	"ContextTimeout":      {use: middleware.ContextTimeout(time.Second)},
	"CORS":                {use: middleware.CORS()},
	"CSRF":                {use: middleware.CSRF()},
	"Gzip":                {use: middleware.Gzip()},
	"Recover":             {use: middleware.Recover()},
	"RemoveTrailingSlash": {use: middleware.RemoveTrailingSlash(), onlyAt: "Pre", urlSuffix: "/"},
	"RequestLogger": {use: middleware.RequestLoggerWithConfig(middleware.RequestLoggerConfig{
		HandleError: true, LogValuesFunc: func(echo4.Context, middleware.RequestLoggerValues) error { return nil },
	})},
	"Rewrite": {use: middleware.Rewrite(map[string]string{"^/v1/namespaces*": "/v1/main/namespaces$1"}), onlyAt: "Pre"},
	"Static": {use: middleware.StaticWithConfig(middleware.StaticConfig{
		HTML5: true, Filesystem: http.FS(fstest.MapFS{"index.html": {Data: []byte("<html>")}}),
	})},
}

func TestRetriesBehindEchoMiddleware(t *testing.T) {
	t.Parallel()
	auth := echo4.WrapMiddleware(checkWith(func(r *http.Request) int {
		return map[string]int{"expired": 401, "revoked": 403}[r.Header.Get("Authorization")]
	}))
	for name, m := range echoMiddleware {
		for position, install := range map[string]func(*echo4.Echo, *runtime.Guard){
			"Pre":                   func(e *echo4.Echo, _ *runtime.Guard) { e.Pre(m.use, auth) },
			"before authentication": func(e *echo4.Echo, _ *runtime.Guard) { e.Use(m.use, auth) },
			"after authentication":  func(e *echo4.Echo, _ *runtime.Guard) { e.Use(auth, m.use) },
			"behind Protect":        func(e *echo4.Echo, g *runtime.Guard) { e.Use(auth); echov4.Protect(e, g); e.Use(m.use) },
		} {
			if m.onlyAt != "" && m.onlyAt != position {
				continue
			}
			for _, mode := range []runtime.Mode{runtime.ModeTransactional, runtime.ModeTwoPhase} {
				t.Run(name+"/"+position+"/"+string(mode), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						e, guard := echo4.New(), newGuard(t, runtime.Config{Mode: mode, Logger: slog.New(slog.DiscardHandler)})
						e.Logger.SetOutput(io.Discard)
						install(e, guard)
						generated.Register(e, singleAppendAPI(), guard)
						checkRetries(t, e, m.urlSuffix)
					})
				})
			}
		}
	}
}

// singleAppendAPI accepts one commit, and reports a conflict for all later ones.
func singleAppendAPI() generated.API {
	table := &generated.LoadTableResult{Metadata: generated.TableMetadata(`{"format-version":2,"table-uuid":"a"}`)}
	return generated.API{
		LoadTable: func(context.Context, generated.LoadTableInput) (*generated.LoadTableResult, error) { return table, nil },
		DropTable: func(context.Context, generated.DropTableInput) error { return echo4.ErrNotFound },
		UpdateTable: func(context.Context, generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			if table.MetadataLocation.IsSpecified() {
				return nil, echo4.ErrConflict
			}
			table.MetadataLocation.Set("m.json")
			table.Metadata = generated.TableMetadata(`{"format-version":2,"table-uuid":"a","last-sequence-number":1,
				"snapshots":[{"snapshot-id":7,"sequence-number":1,"timestamp-ms":1,"manifest-list":"m.avro"}]}`)
			return &generated.CommitTableResponse{MetadataLocation: "m.json", Metadata: table.Metadata}, nil
		},
	}
}

func checkRetries(t *testing.T, server http.Handler, urlSuffix string) {
	const java, duckDB = "X-Client-Version: Apache Iceberg 1.8.1", "User-Agent: duckdb/v1.5.5"
	key, dropKey := newKey(), newKey()
	conflicting := strings.NewReplacer(":7", ":8", "m.avro", "n.avro").Replace(keylessAppend)
	for i, step := range []struct {
		request, body, key, client, token string
		want                              int
		isReplayed                        bool
	}{
		{updateTable, keylessAppend, key, java, "expired", 401, false},
		{updateTable, keylessAppend, key, duckDB, "alice", 200, false}, // the node remembers this commit despite its key
		{updateTable, keylessAppend, key, java, "alice", 200, true},
		{updateTable, keylessAppend, key, java, "expired", 500, false},
		{updateTable, keylessAppend, "", java, "alice", 200, false},
		{updateTable, keylessAppend, "", java, "expired", 500, false},
		{updateTable, keylessAppend, "", duckDB, "expired", 204, false},
		{updateTable, keylessAppend, "", duckDB, "revoked", 204, false},
		{updateTable, conflicting, newKey(), java, "alice", 409, false},
		{"DELETE " + tableURL, "", dropKey, java, "alice", 404, false},
		{"DELETE " + tableURL, "", dropKey, java, "alice", 404, true},
	} {
		start := time.Now()
		header, value, _ := strings.Cut(step.client, ": ")
		got := serve(server, newRequest(step.request+urlSuffix, step.key, []byte(step.body), header, value, "Authorization", step.token,
			"Accept-Encoding", "gzip", "Origin", "http://ui.test", "Cookie", "_csrf=a", "X-CSRF-Token", "a"))
		body := got.Body.Bytes()
		if got.Header().Get("Content-Encoding") == "gzip" {
			unpacked, err := gzip.NewReader(got.Body)
			if err != nil {
				t.Fatalf("step %d: %v", i, err)
			}
			body, _ = io.ReadAll(unpacked)
		}
		isReplayed := got.Header().Get("Idempotency-Replayed") == "true"
		if got.Code != step.want || isReplayed != step.isReplayed || got.Code != 204 && !json.Valid(body) {
			t.Errorf("step %d: got %d %q, replayed: %t; want %d, replayed: %t", i, got.Code, body, isReplayed, step.want, step.isReplayed)
		}
		if waited := time.Since(start); waited > time.Second {
			t.Errorf("step %d took %s, want no wait", i, waited)
		}
	}
}

// RequestLogger has the error handler write the redirect, and then returns the error too.
func TestReturnedRedirectSurvivesRequestLogger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := echo4.New()
		echov4.Protect(e, guardOn(t, newRecords(t), runtime.Config{}), jobOperation)
		e.Use(echoMiddleware["RequestLogger"].use)
		e.POST("/v1/jobs", func(c echo4.Context) error {
			c.Response().Header().Set("Location", "/v1/jobs/1")
			return echo4.NewHTTPError(http.StatusSeeOther)
		})

		got := send(e, startJob, newKey())
		if got.Code != 303 || got.Header().Get("Location") != "/v1/jobs/1" {
			t.Errorf("got %d %v %s, want a 303 to /v1/jobs/1", got.Code, got.Header(), got.Body)
		}
	})
}
