package middleware

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
)

// After a 401, Java deletes the files of its commit. Other clients need the 401 to renew their token.
func TestUnauthenticatedKeylessRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const (
			java, duckDB = "X-Client-Version: Apache Iceberg 1.10.0", "User-Agent: duckdb/v1.5.5"
			setProperty  = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"b"}}]}`
			addSnapshot  = `{"requirements":[],"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":1,` +
				`"timestamp-ms":1,"manifest-list":"1.avro","summary":{"operation":"append"}}}]}`
		)
		api := generated.API{UpdateTable: func(context.Context, generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			return &generated.CommitTableResponse{MetadataLocation: "private", Metadata: generated.TableMetadata("{}")}, nil
		}}
		e := echo4.New()
		e.Use(echo4.WrapMiddleware(authenticate))
		generated.Register(e, api, guardOn(t, newRecords(t), runtime.Config{}))
		protected := runtime.Protect(authenticate(generated.Handler(api, nil)), guardOn(t, newRecords(t), runtime.Config{}))

		for name, server := range map[string]http.Handler{"Register": e, "Protect": protected} {
			for i, step := range []struct {
				client, token, body string
				want                int
			}{
				{java, "alice-1", fmt.Sprintf(addSnapshot, 1), 200},
				{java, "expired", fmt.Sprintf(addSnapshot, 1), 500},
				{java, "expired", fmt.Sprintf(addSnapshot, 2), 401},
				{duckDB, "expired", fmt.Sprintf(addSnapshot, 1), 204},
				{duckDB, "expired", fmt.Sprintf(addSnapshot, 2), 401},
				{java, "alice-1", setProperty, 200},
				{java, "expired", setProperty, 401}, // it may be a new request
			} {
				r, w := httptest.NewRequest(http.MethodPost, tableURL, strings.NewReader(step.body)), httptest.NewRecorder()
				header, value, _ := strings.Cut(step.client, ": ")
				r.Header = http.Header{header: {value}, "Authorization": {step.token}, "Content-Type": {"application/json"}}
				server.ServeHTTP(w, r)
				if step.want == 500 {
					wantError(t, w, 500, runtime.TypeStateUnknown)
				}
				body := w.Body.String()
				isBareSuccess := step.want == 204 && w.Code == 200 && body == "{}"
				if w.Code != step.want && !isBareSuccess || w.Code == 500 && strings.Contains(body, "private") {
					t.Errorf("%s, step %d: got %d %s, want %d", name, i, w.Code, body, step.want)
				}
			}
		}
	})
}

// A client that we don't recognize may delete its files after any 4xx.
func TestAppliedKeylessCommitGetsNoRejection(t *testing.T) {
	t.Parallel()
	api := generated.API{UpdateTable: func(context.Context, generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
		return &generated.CommitTableResponse{MetadataLocation: "private", Metadata: generated.TableMetadata("{}")}, nil
	}}
	const unknown, duckDB2 = "lakewriter/0.3 iceberg-zig/0.1", "duckdb/v2.0.0(linux_amd64)"
	for _, test := range []struct {
		agent           string
		rejection, want int
	}{
		{unknown, 401, 500},
		{unknown, 403, 500},
		{unknown, 429, 503},
		{duckDB2, 401, 204},
		{duckDB2, 403, 204},
		{duckDB2, 429, 204},
		{"pyiceberg/0.13.0 (cpython 3.14.8)", 401, 401},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := echo4.New()
			e.Use(echo4.WrapMiddleware(onlyAlice(test.rejection)))
			generated.Register(e, api, guardOn(t, newRecords(t), runtime.Config{}))
			commit := func(token string) *httptest.ResponseRecorder {
				return serve(e, newRequest(updateTable, "", []byte(keylessAppend), "User-Agent", test.agent, "Authorization", token))
			}

			if got := commit("rejected"); got.Code != test.rejection {
				t.Errorf("%+v: a first request got %d, want the rejection", test, got.Code)
			}
			commit("alice")
			got := commit("rejected")
			if got.Code != test.want || strings.Contains(got.Body.String(), "private") || got.Code == 503 && got.Header().Get("Retry-After") == "" {
				t.Errorf("%+v: the resend got %d %v %s", test, got.Code, got.Header(), got.Body)
			}
		})
	}
}

// PyIceberg sends no key, and needs the 409 of a creation for create_table_if_not_exists.
func TestKeylessCreateErrorReachesEcho(t *testing.T) {
	t.Parallel()
	guard := guardOn(t, newRecords(t), runtime.Config{})
	e4, e5 := echo4.New(), echo5.New()
	echov4.Protect(e4, guard)
	echov5.Protect(e5, guard)
	e4.Any("/v1/*", func(echo4.Context) error { return echo4.NewHTTPError(409, "exists") })
	e5.Any("/v1/*", func(*echo5.Context) error { return echo5.NewHTTPError(409, "exists") })
	for _, server := range []http.Handler{e4, e5} {
		for _, request := range []string{createTable, "POST /v1/namespaces/n/views", "POST /v1/namespaces/n/register"} {
			wantResponse(t, send(server, request, ""), 409, `{"message":"exists"}`, false)
		}
	}
}

// A 403 waits for DuckDB's first attempt, which is still in middleware. With several outer layers,
// which may see different paths, it must not also wait for itself.
func TestForbiddenCommitDoesNotWaitForItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, guard := echo4.New(), guardOn(t, newRecords(t), runtime.Config{})
		slow := remoteCheck(time.Second, func(*http.Request) int { return 0 })
		e.Use(echo4.WrapMiddleware(onlyAlice(403)), echo4.WrapMiddleware(slow))
		echov4.Protect(e, guard)
		generated.Register(e, generated.API{UpdateTable: func(context.Context, generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			return &generated.CommitTableResponse{MetadataLocation: "m.json", Metadata: generated.TableMetadata("{}")}, nil
		}}, guard)
		server := runtime.Protect(http.StripPrefix("/api", e), guard)
		commit := func(token string) int {
			r := newRequest(updateTable, "", []byte(keylessAppend), "User-Agent", "duckdb/v1.5.5", "Authorization", token)
			r.URL.Path, r.RequestURI = "/api"+r.URL.Path, "/api"+r.URL.Path
			return serve(server, r).Code
		}

		go commit("alice")
		synctest.Wait()
		start := time.Now()
		if got := commit("revoked"); got != 204 || time.Since(start) > 2*time.Second {
			t.Errorf("the retry returned %d after %s, want 204 after about 1s", got, time.Since(start))
		}
	})
}
