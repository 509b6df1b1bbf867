package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sosodev/duration"

	"github.com/onceberg/onceberg/runtime"
)

// Config is the response to GET /v1/config.
type Config struct {
	Defaults  map[string]any `json:"defaults"`
	Overrides map[string]any `json:"overrides"`
	Endpoints []string       `json:"endpoints"`
	Lifetime  any            `json:"idempotency-key-lifetime"`
}

// defaultEndpoints is the spec's default for a server that advertises no endpoints.
var defaultEndpoints = []string{
	"GET /v1/{prefix}/namespaces",
	"POST /v1/{prefix}/namespaces",
	"GET /v1/{prefix}/namespaces/{namespace}",
	"DELETE /v1/{prefix}/namespaces/{namespace}",
	"POST /v1/{prefix}/namespaces/{namespace}/properties",
	"GET /v1/{prefix}/namespaces/{namespace}/tables",
	"POST /v1/{prefix}/namespaces/{namespace}/tables",
	"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
	"POST /v1/{prefix}/namespaces/{namespace}/tables/{table}",
	"DELETE /v1/{prefix}/namespaces/{namespace}/tables/{table}",
	"POST /v1/{prefix}/namespaces/{namespace}/register",
	"POST /v1/{prefix}/namespaces/{namespace}/tables/{table}/metrics",
	"POST /v1/{prefix}/tables/rename",
	"POST /v1/{prefix}/transactions/commit",
}

// Property returns a property of the configuration. As in Iceberg's clients, overrides take
// precedence over defaults.
func (c Config) Property(name string) string {
	for _, properties := range []map[string]any{c.Overrides, c.Defaults} {
		if text, ok := properties[name].(string); ok {
			return text
		}
	}
	return ""
}

// LifetimeText returns the advertised lifetime, or "".
func (c Config) LifetimeText() string {
	text, _ := c.Lifetime.(string)
	return text
}

// KeyLifetime returns the advertised lifetime, or 0 if it is missing or invalid.
func (c Config) KeyLifetime() time.Duration {
	parsed, err := duration.Parse(c.LifetimeText())
	if err != nil {
		return 0
	}
	return parsed.ToTimeDuration()
}

// Advertises reports whether the server's configuration lists op. getConfig always counts as
// advertised.
func (s *Client) Advertises(op *runtime.Operation) bool {
	endpoints := s.Config.Endpoints
	if endpoints == nil {
		endpoints = defaultEndpoints
	}
	want := op.Endpoint()
	return op.ID == "getConfig" || slices.Contains(endpoints, want) ||
		slices.ContainsFunc(endpoints, func(e string) bool { return strings.Join(strings.Fields(e), " ") == want })
}

// ConfigRequest returns the request for the configuration.
func (s *Client) ConfigRequest() Request {
	r := Request{Method: http.MethodGet, Path: "/config", NoPrefix: true}
	if s.Target.Warehouse != "" {
		r.Query = url.Values{"warehouse": {s.Target.Warehouse}}.Encode()
	}
	return r
}

// LifetimeField is the configuration field that holds the key lifetime.
const LifetimeField = "idempotency-key-lifetime"
