package mount

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"
	echo4 "github.com/labstack/echo/v4"
	middleware4 "github.com/labstack/echo/v4/middleware"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
)

const commit = `POST /v1/namespaces/n/tables/t {"requirements":[],"updates":[]}`

// tableAPI has a table whose commits succeed.
func tableAPI() *generated.API {
	metadata := json.RawMessage(`{"table-uuid":"01982f4e-79b0-7cc3-98c4-dc0c0c07398f","location":"s3://secret"}`)
	return &generated.API{
		UpdateTable: func(context.Context, generated.UpdateTableInput) (*generated.CommitTableResponse, error) {
			return &generated.CommitTableResponse{Metadata: metadata, MetadataLocation: "s3://secret/1.json"}, nil
		},
		LoadTable: func(context.Context, generated.LoadTableInput) (*generated.LoadTableResult, error) {
			return &generated.LoadTableResult{Metadata: metadata}, nil
		},
	}
}

func sets(name string) check {
	return func(s step) (bool, error) {
		s.set(name, s.r.Header.Get("Authorization"))
		return false, nil
	}
}

func TestFunctionReadsValues(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		guard, _ := newGuard(t)
		for _, guard := range []*runtime.Guard{guard, nil} {
			var kept []context.Context
			keep := func(ctx context.Context) error {
				kept = append(kept, ctx)
				return nil
			}
			h := v.build(app{guard: guard, pre: sets("early"), auth: sets("user"), api: &generated.API{
				DropNamespace:   func(ctx context.Context, _ generated.DropNamespaceInput) error { return keep(ctx) },
				NamespaceExists: func(ctx context.Context, _ generated.NamespaceExistsInput) error { return keep(ctx) },
			}}, v.base)
			v.send(h, "DELETE /v1/namespaces/n", "Authorization", "ana", "Idempotency-Key", uuid.Must(uuid.NewV7()).String())
			v.send(h, "HEAD /v1/namespaces/n", "Authorization", "ben")
			v.send(h, "DELETE /v1/namespaces/n", "Authorization", "cai")
			var got []any
			for _, ctx := range kept { // Echo has reused its contexts meanwhile
				got = append(got, ctx.Value("early"), ctx.Value("user"), ctx.Value("other"))
			}
			if want := "[ana ana <nil> ben ben <nil> cai cai <nil>]"; fmt.Sprint(got) != want {
				t.Errorf("got %v, want %s", got, want)
			}
		}
	})
}

type teamContext struct{ echo4.Context }

func TestFunctionReadsCustomContextValues(t *testing.T) {
	t.Parallel()
	guard, _ := newGuard(t)
	for _, guard := range []*runtime.Guard{guard, nil} {
		e := echo4.New()
		group := e.Group("", sets("user").on4, func(next echo4.HandlerFunc) echo4.HandlerFunc {
			return func(c echo4.Context) error { return next(&teamContext{c}) }
		})
		var first context.Context
		var users []any
		echov4.Mount(e, group, generated.Routes(generated.API{NamespaceExists: func(ctx context.Context, _ generated.NamespaceExistsInput) error {
			if first == nil {
				first = ctx
			}
			users = append(users, ctx.Value("user"))
			return nil
		}}, guard))
		version{}.send(e, "HEAD /v1/namespaces/n", "Authorization", "ana")
		version{}.send(e, "HEAD /v1/namespaces/n", "Authorization", "ben")
		if fmt.Sprint(users) != "[ana ben]" || first.Value("user") == "ben" {
			t.Errorf("the functions saw users %v and the first context now holds %v, want [ana ben] and not ben", users, first.Value("user"))
		}
	}
}

func TestEachMiddlewareRunsOnce(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		guard, _ := newGuard(t)
		var calls []string
		notes := func(name string) check {
			return func(s step) (bool, error) {
				calls = append(calls, name+s.param("table"))
				return false, nil
			}
		}
		h := v.build(app{api: tableAPI(), guard: guard, pre: notes("pre"), auth: notes("group:"), byOperation: map[*runtime.Operation]check{
			generated.OperationUpdateTable: notes("update:"), generated.OperationDropTable: notes("drop:"),
		}}, v.base)
		key := uuid.Must(uuid.NewV7()).String()
		v.send(h, commit, "Idempotency-Key", key)
		replay := v.send(h, commit, "Idempotency-Key", key)
		v.send(h, "GET /v1/namespaces/n/tables/u")
		if want := "[pre group:t update:t pre group:t update:t pre group:u]"; fmt.Sprint(calls) != want || replay.Header().Get("Idempotency-Replayed") != "true" {
			t.Errorf("calls = %v, want %s; the retry returned %s, want a replay", calls, want, icebergError(replay))
		}
	})
}

func TestMiddlewareAndFunctionSeeSameNames(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		var seen []string
		notes := func(s step) (bool, error) {
			seen = append(seen, s.param("namespace")+"."+s.param("table"))
			return false, nil
		}
		h := v.build(app{auth: notes, byOperation: map[*runtime.Operation]check{generated.OperationTableExists: notes}, api: &generated.API{
			TableExists: func(_ context.Context, in generated.TableExistsInput) error {
				seen = append(seen, in.Namespace+"."+in.Table)
				return nil
			},
		}}, v.base)
		for _, client := range []string{"PyIceberg 0.12.0", "Apache Iceberg 1.11.0 (commit abc)"} {
			for _, name := range []string{"secret", "%73ecret", "a%20b", "a+b", "a%2Bb", "a%2Fb", "a%1Fb", "%2541", "%C3%A4"} {
				seen = nil
				v.send(h, "HEAD /v1/namespaces/"+name+"/tables/"+name, "X-Client-Version", client)
				if len(seen) != 3 || seen[0] != seen[2] || seen[1] != seen[2] {
					t.Errorf("client %s, name %s: the middleware and the function saw %q, want three identical values", client, name, seen)
				}
			}
		}
	})
}

func TestReplayRunsLoadOperationMiddleware(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		guard, _ := newGuard(t)
		mayRead := true
		h := v.build(app{api: tableAPI(), guard: guard, byOperation: map[*runtime.Operation]check{
			generated.OperationLoadTable: func(s step) (bool, error) {
				if mayRead {
					return false, nil
				}
				return true, s.httpError(http.StatusForbidden, "no right")
			},
		}}, v.base)
		key := uuid.Must(uuid.NewV7()).String()
		for _, mayRead = range []bool{true, true, false} {
			if w := v.send(h, commit, "Idempotency-Key", key); strings.Contains(w.Body.String(), "s3://secret") != mayRead {
				t.Errorf("read permission = %t: commit returned %s, want the location only with permission", mayRead, icebergError(w))
			}
		}
	})
}

// After a 401, Iceberg's Java client deletes the files of a commit.
func TestRejectedCommitRetry(t *testing.T) {
	forEach(t, versions, func(t *testing.T, v version) {
		for name, test := range map[string]struct {
			isInPre bool
			refuse  check
		}{
			"error on the group":    {false, returns(v.httpError(401, "expired"))},
			"response on the group": {false, writes(401, "text/plain", "expired")},
			"response in Pre":       {true, writes(401, "text/plain", "expired")},
			"error in Pre":          {true, returns(v.httpError(401, "expired"))},
		} {
			guard, _ := newGuard(t)
			a := app{api: tableAPI(), guard: guard, logs: true, auth: func(s step) (bool, error) {
				if s.r.Header.Get("Authorization") == "valid" {
					return false, nil
				}
				return test.refuse(s)
			}}
			if test.isInPre {
				a.pre, a.auth = a.auth, nil
			}
			h, key := v.build(a, v.base), uuid.Must(uuid.NewV7()).String()
			first := icebergError(v.send(h, commit, "Idempotency-Key", key))
			v.send(h, commit, "Idempotency-Key", key, "Authorization", "valid")
			retry := icebergError(v.send(h, commit, "Idempotency-Key", key))
			if !strings.HasPrefix(first, "401 NotAuthorizedException") || !strings.HasPrefix(retry, "500 CommitStateUnknownException") {
				t.Errorf("%s: unauthenticated commit returned %q before it was applied and %q after, want 401 and an unknown state", name, first, retry)
			}
		}
	})
}

func TestPreMiddlewareCanStillChangeRoute(t *testing.T) {
	t.Parallel()
	for _, isLater := range []bool{false, true} {
		guard, _ := newGuard(t)
		e, pre := echo4.New(), []echo4.MiddlewareFunc{
			middleware4.RemoveTrailingSlash(), middleware4.MethodOverride(),
			middleware4.Rewrite(map[string]string{"^/old/*": "/api/$1", "/api/v1/namespaces/old/*": "/api/v1/namespaces/new/$1"}),
		}
		if !isLater {
			e.Pre(pre...)
		}
		var dropped []string
		checkPermissions := check(func(s step) (bool, error) {
			dropped = append(dropped, s.param("namespace"))
			return false, nil
		})
		echov4.Mount(e, e.Group("/api", checkPermissions.on4), generated.Routes(generated.API{DropTable: func(_ context.Context, in generated.DropTableInput) error {
			dropped = append(dropped, in.Namespace+"."+in.Table)
			return nil
		}}, guard))
		e.DELETE("/own", func(c echo4.Context) error { return c.NoContent(http.StatusNoContent) })
		if isLater {
			e.Pre(pre...)
		}
		version{}.send(e, "DELETE /api/v1/namespaces/n/tables/a/")
		version{}.send(e, "DELETE /old/v1/namespaces/n/tables/b")
		version{}.send(e, "DELETE /api/v1/namespaces/old/tables/c")
		version{}.send(e, "POST /api/v1/namespaces/n/tables/d", "X-HTTP-Method-Override", "DELETE")
		if w := (version{}).send(e, "POST /own", "X-HTTP-Method-Override", "DELETE"); w.Code != http.StatusNoContent || fmt.Sprint(dropped) != "[n n.a n n.b new new.c n n.d]" {
			t.Errorf("e.Pre after Mount = %t: dropped %v and /own returned %d, want [n n.a n n.b new new.c n n.d] and 204", isLater, dropped, w.Code)
		}
	}
}

func TestMountOnHostGroup(t *testing.T) {
	t.Parallel()
	e := echo4.New()
	e.GET("/v1/config", func(echo4.Context) error { return echo4.ErrNotFound })
	echov4.Mount(e, e.Host("catalog.test"), generated.Routes(generated.API{}, nil))
	ours, teams := version{}.send(e, "GET http://catalog.test/v1/config"), version{}.send(e, "GET http://www.test/v1/config")
	if ours.Code != http.StatusOK || strings.TrimSpace(teams.Body.String()) != `{"message":"Not Found"}` {
		t.Errorf("the catalog's host returned %q and the other host %q, want 200 and Echo's own 404", icebergError(ours), icebergError(teams))
	}
}

func TestMiddlewareForUnknownOperation(t *testing.T) {
	forEach(t, mounts, func(t *testing.T, v version) {
		defer func() {
			if problem := fmt.Sprint(recover()); !strings.Contains(problem, "operation dropTable") {
				t.Errorf("setup panicked with %q, want it to name operation dropTable", problem)
			}
		}()
		ofAnotherPackage := *generated.OperationDropTable
		v.build(app{api: &generated.API{}, byOperation: map[*runtime.Operation]check{&ofAnotherPackage: nil}}, v.base)
	})
}
