package codec

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/runtime"
)

// checkAdvertised checks the endpoints that GET /v1/config returns for the declared ones.
func checkAdvertised(t *testing.T, declared, want []string) {
	t.Helper()
	type config struct {
		Endpoints []string `json:"endpoints,omitzero"`
		Lifetime  *string  `json:"idempotency-key-lifetime,omitempty"`
	}
	original := slices.Clone(declared)
	got, err := WithConfigDefaults[struct{}, config](nil, declared, nil)(t.Context(), struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got.Endpoints); diff != "" {
		t.Errorf("advertised endpoints (-want +got):\n%s", diff)
	}
	if !slices.Equal(declared, original) {
		t.Errorf("the declared endpoints changed to %q", declared)
	}
}

func TestEndpointsUseIcebergSpelling(t *testing.T) {
	t.Parallel()
	for _, root := range []string{"/v1", "", "/apis/iceberg/v1", "/{tenant}/v1", "/v1/iceberg/v1", "/iceberg", "/namespaces/{k8s}/v1"} {
		for _, prefix := range []string{"/{prefix}", "", "/{catalog}", "/main", "/catalogs/{prefix}", "/projects/{p}/catalogs/{c}"} {
			t.Run(root+prefix, func(t *testing.T) {
				layout := strings.NewReplacer("/v1", root, "/{prefix}", prefix, "{namespace}", "{ns}", "{plan-id}", "{planId}")
				var declared, want []string
				for _, op := range runtime.IcebergOperations() {
					declared = append(declared, layout.Replace(op.Endpoint()))
					want = append(want, op.Endpoint())
				}
				checkAdvertised(t, declared, want)
			})
		}
	}
}

func TestExtensionEndpointsAreUnchanged(t *testing.T) {
	t.Parallel()
	extensions := []string{
		"GET /admin/v1/config",
		"GET /api/v1/{prefix}/config",
		"GET /api/v1/{prefix}/branches/{branch}/namespaces",
		"GET /api/v1/admin/namespaces",
		"GET /api/v2/config",
		"GET /api/v2/{prefix}/namespaces",
		"GET /api/v10/{prefix}/namespaces",
		"GET /polaris/v1/{prefix}/namespaces/{namespace}/tables",
		"POST /api/v1/{prefix}/namespaces/{ns}/tables/rename",
		"PUT /api/v1/{prefix}/namespaces/{ns}",
	}
	checkAdvertised(t,
		slices.Concat(extensions, []string{"GET /api/v1/config", "POST /api/v1/{prefix}/namespaces"}),
		slices.Concat(extensions, []string{"GET /v1/config", "POST /v1/{prefix}/namespaces"}))
}

func TestEndpointsForUnusualSpecs(t *testing.T) {
	t.Parallel()
	const config, list = "GET /v1/config", "GET /v1/{prefix}/namespaces"
	for name, c := range map[string]struct{ declared, want []string }{
		"no functions":              {nil, nil},
		"with and without a prefix": {[]string{config, "GET /v1/namespaces", list}, []string{config, list}},
		"unlisted configuration":    {[]string{"GET /v1/namespaces"}, []string{list}},
		"catalog at another URI":    {[]string{config, "GET /api/v1/namespaces"}, []string{config, list}},
		"only another version":      {[]string{config, "GET /v2/namespaces"}, []string{config, "GET /v2/namespaces"}},
		"non-Iceberg API":           {[]string{"GET /config", "GET /orders"}, []string{"GET /config", "GET /orders"}},
	} {
		t.Run(name, func(t *testing.T) { checkAdvertised(t, c.declared, c.want) })
	}
}

func TestMistypedConfigFieldIsLeftUnset(t *testing.T) {
	t.Parallel()
	type config struct {
		Endpoints *[]struct{ Path string } `json:"endpoints,omitempty"`
		Lifetime  *int64                   `json:"idempotency-key-lifetime,omitempty"`
	}
	got, err := WithConfigDefaults[struct{}, config](nil, []string{"GET /v1/config"}, nil)(t.Context(), struct{}{})
	if err != nil || *got != (config{}) {
		t.Errorf("WithConfigDefaults = %+v, %v, want an empty configuration", got, err)
	}
}
