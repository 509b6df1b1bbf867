package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sosodev/duration"

	"github.com/onceberg/onceberg/runtime"
)

const (
	configPath    = "/v1/config"
	maxConfigSize = 1 << 20
	maxLifetime   = 100 * 365 * 24 * time.Hour
)

var getConfig = &runtime.Operation{ID: "getConfig", Method: http.MethodGet, Path: configPath}

// catalogConfig holds the parts of a catalog's configuration that the Transport needs.
type catalogConfig struct {
	lifetime  time.Duration // 0 if the server does not support keys
	err       error         // set if the advertised lifetime is invalid
	prefix    string
	separator string // between namespace levels; empty for the default
	isHTTP2   bool   // the protocol of the response
}

// catalogID identifies one catalog on a server.
type catalogID struct{ server, prefix string }

func newCatalogID(server, prefix string) catalogID {
	return catalogID{server, unescape(strings.Trim(prefix, "/"))}
}

// unescape decodes a configuration value, which servers may or may not percent-encode.
func unescape(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

// loadConfig returns a catalog's configuration, fetching it if it isn't cached. Only responses that
// contain a configuration are cached.
func (t *Transport) loadConfig(r *http.Request, m match) (catalogConfig, error) {
	cached, ok := t.catalogs.Load(newCatalogID(m.server, m.prefix))
	if !ok {
		cached, ok = t.servers.Load(m.server)
	}
	if ok {
		return cached.(catalogConfig), nil
	}
	if t.options.KeyLifetime > 0 {
		return catalogConfig{lifetime: min(t.options.KeyLifetime, maxLifetime)}, nil
	}
	request, err := newRead(r.Context(), r, m.op, m.server+configPath)
	if err != nil {
		return catalogConfig{}, err
	}
	l := &retryLoop{options: &t.options, op: getConfig, request: request, timeout: t.options.AttemptTimeout}
	response, err := l.sendUntilFinal()
	if statusErr, ok := errors.AsType[*StatusError](err); ok && t.options.ResolveCommits && !isTemporary(statusErr.Status) {
		// The request may need a warehouse. The mutation is still safe without a key.
		return catalogConfig{}, nil
	}
	if err != nil {
		if !slices.ContainsFunc(t.options.Operations, func(op *runtime.Operation) bool { return op.Path == configPath }) {
			err = fmt.Errorf("%w; for a spec without GET %s, set Options.KeyLifetime", err, configPath)
		}
		return catalogConfig{}, fmt.Errorf("requesting the server's configuration: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return catalogConfig{}, err
	}
	config := parseConfig(response, text)
	t.storeConfig(m.server, config)
	return config, nil
}

func (t *Transport) storeConfig(server string, config catalogConfig) {
	t.servers.Store(server, config)
	t.catalogs.Store(newCatalogID(server, config.prefix), config)
}

// newRead returns a GET request that carries the mutation's credentials.
func newRead(ctx context.Context, mutation *http.Request, op *runtime.Operation, target string) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Host = mutation.Host
	maps.Copy(request.Header, mutation.Header)
	for _, name := range []string{
		op.KeyHeader, "Content-Type", "Content-Length", "Content-Encoding", "Expect", "If-Match", "If-None-Match",
	} {
		request.Header.Del(name)
	}
	acceptOnlyReadable(request.Header)
	return request, nil
}

// cacheConfig caches the configuration if response answers the caller's own GET /v1/config. The
// caller can still read the whole body.
func (t *Transport) cacheConfig(r *http.Request, response *http.Response) {
	isGet := r.Method == http.MethodGet || r.Method == ""
	if !isGet || response.StatusCode != http.StatusOK {
		return
	}

	var servers []string
	// Even after a redirect, mutations go to the original URL, so cache under every URL in the
	// chain.
	for first := r; first != nil && first.URL != nil; first = previousRequest(first) {
		if path, ok := strings.CutSuffix(first.URL.EscapedPath(), configPath); ok {
			servers = append(servers, origin(first)+path)
		}
	}
	if len(servers) == 0 {
		return
	}

	body := response.Body
	text, err := io.ReadAll(io.LimitReader(body, maxConfigSize))
	response.Body = streamedBody{io.MultiReader(bytes.NewReader(text), body), body.Close}
	if err != nil || len(text) == maxConfigSize || !isConfig(text) {
		return
	}
	for _, server := range servers {
		t.storeConfig(server, parseConfig(response, text))
	}
}

// previousRequest returns the request that was redirected to r, or nil.
func previousRequest(r *http.Request) *http.Request {
	if r.Response == nil {
		return nil
	}
	return r.Response.Request
}

// isConfig reports whether text is a catalog configuration.
func isConfig(text []byte) bool {
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil || fields == nil {
		return false
	}
	for _, name := range []string{"defaults", "overrides", "endpoints", "idempotency-key-lifetime"} {
		if _, ok := fields[name]; ok {
			return true
		}
	}
	return len(fields) == 0
}

// parseConfig parses the response to GET /v1/config, whose body is text.
func parseConfig(response *http.Response, text []byte) catalogConfig {
	var properties struct {
		Defaults, Overrides struct {
			Prefix    string `json:"prefix"`
			Separator string `json:"namespace-separator"`
		}
	}
	_ = json.Unmarshal(text, &properties) // not needed for keys, so errors are ignored
	config := catalogConfig{
		prefix:    cmp.Or(properties.Overrides.Prefix, properties.Defaults.Prefix),
		separator: cmp.Or(properties.Overrides.Separator, properties.Defaults.Separator),
		isHTTP2:   response.ProtoMajor == 2,
	}
	var keys struct {
		Lifetime *string `json:"idempotency-key-lifetime"`
	}
	if err := json.Unmarshal(text, &keys); err != nil {
		config.err = fmt.Errorf("invalid server configuration: %w", err)
	} else if keys.Lifetime != nil {
		if config.lifetime, err = parseLifetime(*keys.Lifetime); err != nil {
			config.err = fmt.Errorf("invalid idempotency-key-lifetime %.100q: %w", *keys.Lifetime, err)
		}
	}
	return config
}

// parseLifetime parses an ISO 8601 duration. Like Java, it accepts lowercase.
func parseLifetime(text string) (time.Duration, error) {
	d, err := duration.Parse(strings.ToUpper(text))
	switch {
	case err != nil:
		return 0, err
	case d.Negative:
		return 0, errors.New("must not be negative")
	}
	hours := 24*(366*d.Years+31*d.Months+7*d.Weeks+d.Days) + d.Hours + d.Minutes/60 + d.Seconds/3600
	if hours > maxLifetime.Hours() { // ToTimeDuration would overflow
		return maxLifetime, nil
	}
	return d.ToTimeDuration(), nil
}
