package handlers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

// configOfTenants returns prefixes that differ from the warehouse names. Only the "dot" warehouse
// has a custom separator.
func configOfTenants(_ context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
	if in.Warehouse == nil || strings.HasPrefix(*in.Warehouse, "id-") {
		return nil, runtime.Errorf(400, "", "unknown warehouse")
	}
	overrides := map[string]string{"prefix": "id-" + *in.Warehouse}
	if *in.Warehouse == "dot" {
		overrides["namespace-separator"] = "."
	}
	return &generated.CatalogConfig{Overrides: overrides}, nil
}

func TestTenantsKeepTheirSeparators(t *testing.T) {
	t.Parallel()
	server := echoLevels(configOfTenants)
	respond(server, "GET /v1/config?warehouse=plain")
	respond(server, "GET /v1/config?warehouse=dot")
	for i := range 5000 { // more unknown prefixes than a node remembers
		respond(server, fmt.Sprintf("GET /v1/id-%d/namespaces/a.b", i))
	}
	for prefix, want := range map[string]string{"id-plain": `["a.b"]`, "id-dot": `["a","b"]`, "id-other": `["a.b"]`} {
		got := respond(server, "GET /v1/"+prefix+"/namespaces/a.b")
		if !strings.Contains(got.Body.String(), want) {
			t.Errorf("GET with prefix %s returned %s, want levels %s", prefix, got.Body, want)
		}
	}
}

func failingConfig(status int) configFunc {
	return func(context.Context, generated.GetConfigInput) (*generated.CatalogConfig, error) {
		return nil, runtime.Errorf(status, "", "no configuration")
	}
}

func TestOnlyTransientConfigFailureBlocksRequests(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]int{400: 200, 403: 200, 500: 200, 501: 200, 429: 503, 503: 503} {
		got := respond(echoLevels(failingConfig(status)), "GET /v1/namespaces/a.b")
		if got.Code != want {
			t.Errorf("after %d: got %d, want %d", status, got.Code, want)
		}
	}
}

func TestRequestsRarelyCallConfig(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for name, want := range map[string]int{"my_sales-2": 0, "a%1Fb": 0, "a.b": 1} {
			calls := 0
			server := echoLevels(func(ctx context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
				calls++
				return configOfTenants(ctx, in)
			})
			for range 5 {
				respond(server, "GET /v1/namespaces/"+name)
			}
			if calls != want {
				t.Errorf("%s: %d calls, want %d", name, calls, want)
			}
		}
	})
}

// startNode returns a new node that hasn't served its configuration yet.
func startNode(t *testing.T, api generated.API, records store.Store) http.Handler {
	t.Helper()
	guard, err := runtime.NewGuard(records, runtime.Config{Volatile: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(context.Background()) })
	return runtime.Protect(generated.Handler(api, nil), guard)
}

func TestReplayOnNewNodeChecksItsOwnNamespace(t *testing.T) {
	t.Parallel()
	var configReads atomic.Int32
	var isRevoked atomic.Bool
	api := generated.API{
		GetConfig: func(ctx context.Context, in generated.GetConfigInput) (*generated.CatalogConfig, error) {
			configReads.Add(1)
			return configOfTenants(ctx, in)
		},
		CreateNamespace: func(_ context.Context, in generated.CreateNamespaceInput) (*generated.CreateNamespaceResponse, error) {
			return &generated.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
		},
		LoadNamespaceMetadata: func(_ context.Context, in generated.LoadNamespaceMetadataInput) (*generated.GetNamespaceResponse, error) {
			levels := strings.Split(in.Namespace, "\x1f")
			if isRevoked.Load() && slices.Equal(levels, []string{"a", "b"}) {
				return nil, runtime.Errorf(403, "", "revoked")
			}
			return &generated.GetNamespaceResponse{Namespace: levels}, nil
		},
	}
	const create = `POST /v1/id-plain/namespaces {"namespace":["a","b"]}`
	records, _ := memory.New(memory.Options{})
	key := uuid.Must(uuid.NewV7()).String()
	respond(startNode(t, api, records), create, "Idempotency-Key", key)

	isRevoked.Store(true)
	node := startNode(t, api, records)
	respond(node, "GET /v1/config?warehouse=dot")
	configReads.Store(0)
	got := respond(node, create, "Idempotency-Key", key)
	if got.Code == http.StatusOK || configReads.Load() != 0 {
		t.Errorf("retry returned %d after %d config subrequests, want a failure after 0", got.Code, configReads.Load())
	}
}
