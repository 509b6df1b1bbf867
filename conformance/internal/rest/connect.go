package rest

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/onceberg/onceberg/internal/wait"
)

// unavailableError means that the server is not ready yet, so the request may succeed later.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error { return e.error }

type dialerKey struct{}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// WithDialer returns a context that makes Connect's client open its connections with dial. This
// lets tests use an in-memory network, and therefore a fake clock.
func WithDialer(ctx context.Context, dial dialer) context.Context {
	return context.WithValue(ctx, dialerKey{}, dial)
}

// Connect fetches the tokens and the server's configuration. If the server is not ready, it keeps
// trying for Limits.WaitReady.
func Connect(ctx context.Context, target Target, o Limits) (*Client, error) {
	// Use httpproxy, because net/http reads the environment only once per process.
	proxy := httpproxy.FromEnvironment().ProxyFunc()
	s := &Client{
		Target: target, URL: strings.TrimSuffix(strings.TrimRight(target.URL, "/"), "/v1"), timeout: o.Timeout,
		Transport: &http.Transport{
			MaxIdleConnsPerHost: o.Connections, TLSClientConfig: target.TLS.Clone(), ForceAttemptHTTP2: true,
			Proxy: func(r *http.Request) (*url.URL, error) {
				if err := checkResend(r); err != nil {
					return nil, err
				}
				return proxy(r.URL)
			},
		},
		first: newPrincipal(target.Token, target.OAuth), second: newPrincipal(target.SecondToken, target.SecondOAuth),
	}
	if target.NewToken != "" {
		s.first.spare = newPrincipal(target.NewToken, nil)
	}
	s.Transport.DialContext, _ = ctx.Value(dialerKey{}).(dialer)
	for deadline := time.Now().Add(o.WaitReady); ; {
		err := s.connectOnce(ctx)
		_, isUnavailable := errors.AsType[unavailableError](err)
		if !isUnavailable || time.Now().After(deadline) || wait.For(ctx, pingPause) != nil {
			return s, err
		}
	}
}

// sendWithRetries calls send, retrying with backoff while the server is busy, and on a new
// connection after a lost response. The request must be safe to repeat.
func (s *Client) sendWithRetries(ctx context.Context, send func(via *Client) Response) Response {
	for n := 0; ; n++ {
		got := send(s)
		if got.IsLost() {
			got = send(s.WithNewConnections())
		}
		pause, _ := got.RetryAfter(time.Now())
		if !got.IsThrottled() || n == pings || wait.For(ctx, max(pause, MinPause<<n)) != nil {
			return got
		}
	}
}

func (s *Client) read(ctx context.Context, r Request) Response {
	return s.sendWithRetries(ctx, func(via *Client) Response { return via.Send(ctx, r, SendOptions{}) })
}

func (s *Client) connectOnce(ctx context.Context) error {
	s.prefix = s.Target.Prefix
	if _, err := s.token(ctx, s.first, ""); err != nil {
		return err
	}
	if _, err := s.token(ctx, s.second, ""); err != nil {
		return fmt.Errorf("second principal: %w", err)
	}
	got := s.read(ctx, s.ConfigRequest())
	if !got.OK() {
		return s.connectError(s.ConfigRequest(), got)
	}
	s.Config = Config{}
	if err := json.Unmarshal(got.Body, &s.Config); err != nil {
		return fmt.Errorf("GET %s/v1/config did not return a catalog configuration: %w", s.URL, err)
	}
	s.prefix = cmp.Or(s.prefix, s.Config.Property("prefix"))
	s.selectCatalogURL(ctx)
	if err := s.checkNamespaces(ctx); err != nil {
		return err
	}
	return s.checkOtherTokens(ctx)
}

// checkOtherTokens detects a wrong second or new token, which the cases could blame on the server.
func (s *Client) checkOtherTokens(ctx context.Context) error {
	tokens := s.first.allTokens()
	if a, b := jwtSubject(tokens[len(tokens)-1]), jwtSubject(s.Target.NewToken); a != "" && b != "" && a != b {
		return errors.New(`--new-token must belong to the first principal, but its "sub" claim differs`)
	}
	// Some servers don't authenticate the configuration request.
	for _, r := range []Request{s.ConfigRequest(), listNamespaces} {
		if s.Target.HasSecondPrincipal() {
			if got := s.Send(ctx, r, SendOptions{SecondPrincipal: true}); got.Status == http.StatusUnauthorized {
				return fmt.Errorf("the server rejected the second token: %s %s: %v", r.Method, s.Path(r), got)
			}
		}
		if s.Target.NewToken != "" {
			if got := s.withToken(s.Target.NewToken).read(ctx, r); !got.OK() && !got.IsThrottled() && s.read(ctx, r).OK() {
				return fmt.Errorf("%s %s works with the first token, but not with --new-token: %v", r.Method, s.Path(r), got)
			}
		}
	}
	return nil
}

// selectCatalogURL sets CatalogURL. It follows a "uri" override only if the catalog isn't found at
// the target URL, because a server in a container or behind a proxy often advertises an address
// that the user doesn't want to test.
func (s *Client) selectCatalogURL(ctx context.Context) {
	s.CatalogURL = s.URL
	uri, _ := s.Config.Overrides["uri"].(string)
	scheme, _, _ := strings.Cut(s.URL, "://")
	keepsEncryption := strings.HasPrefix(uri, "https://") || strings.HasPrefix(uri, scheme+"://")
	if keepsEncryption && s.read(ctx, listNamespaces).Status == http.StatusNotFound {
		s.CatalogURL = strings.TrimRight(uri, "/")
	}
}

var listNamespaces = Get("/namespaces")

// checkNamespaces lists the namespaces and loads the parent namespace, to detect a missing or
// incorrect token, prefix or parent namespace.
func (s *Client) checkNamespaces(ctx context.Context) error {
	reads := []Request{listNamespaces}
	if parent := s.Target.ParentNamespace; parent != "" {
		reads = append(reads, Get(NamespacePath(parent)))
	}
	for _, r := range reads {
		got := s.read(ctx, r)
		if !got.OK() && got.Status != http.StatusForbidden && !got.IsUnsupported() && s.Advertises(r.Operation()) {
			return s.connectError(r, got)
		}
	}
	return nil
}

// connectError returns the error for a request that failed during Connect, with a hint at the
// option that is probably missing or wrong.
func (s *Client) connectError(r Request, got Response) error {
	err := fmt.Errorf("%s %s: %v", r.Method, s.requestURL(r), got)
	const checkURL = "check that the URL ends with the catalog's base path, if it has one (such as /api/catalog), without /v1"
	var hint string
	switch {
	case errors.As(got.Err, new(*tls.CertificateVerificationError)):
		hint = "check --ca-cert"
	case got.Status == http.StatusForbidden && s.Target.SigV4 != nil:
		hint = "check --sigv4, --sigv4-region and the AWS keys"
	case got.Status == 0 || got.IsThrottled() || got.Status >= 500 && r.Path == "/config":
		return unavailableError{err}
	case got.Status == http.StatusUnauthorized && !s.Target.HasCredentials():
		hint = "use --token or --credential"
	case got.Status == http.StatusUnauthorized:
		hint = "the server rejected the token"
	case r.Path == "/config" && got.isUnknownRoute():
		return fmt.Errorf("%w; %s", err, checkURL)
	case r.Path != "/config" && r.Path != listNamespaces.Path:
		hint = "create the parent namespace, or change --parent-namespace"
	case r.Path != "/config" && s.Target.Prefix != "":
		hint = "check --prefix"
	case s.Target.Warehouse == "":
		hint = "use --warehouse"
		if s.prefix == "" && r.Path != "/config" {
			hint += " or --prefix"
		}
	default:
		hint = "check --warehouse"
	}
	if r.Path == "/config" && got.Status == http.StatusNotFound && got.ErrorType() != "NoSuchWarehouseException" {
		hint += ", or " + checkURL // some servers use one error for unknown warehouses and paths
	}
	if got.Status == http.StatusBadRequest && !s.Target.HasCredentials() {
		// Echo's KeyAuth, for one, answers a request without a token with 400.
		hint += ", or use --token or --credential if the server requires authentication"
	}
	err = fmt.Errorf("%w; %s", err, hint)
	if got.Status >= 500 {
		return unavailableError{err}
	}
	return err
}

// MeasureRoundTrip estimates network latency by timing a configuration request, which is cheap for
// the server.
func (s *Client) MeasureRoundTrip(ctx context.Context) time.Duration {
	sent := time.Now()
	s.Send(ctx, s.ConfigRequest(), SendOptions{})
	return time.Since(sent)
}

// WaitUntilReady polls listNamespaces until the server can serve it or limit expires.
func (s *Client) WaitUntilReady(ctx context.Context, limit time.Duration) error {
	s.Transport.CloseIdleConnections() // a restart breaks them
	for deadline := time.Now().Add(limit); ; {
		got := s.Send(ctx, listNamespaces, SendOptions{})
		// A 404 can come from a gateway with no backend, or from a server that hasn't registered
		// its routes yet.
		lacksRoute := got.Status == http.StatusNotFound && s.Advertises(listNamespaces.Operation())
		if got.Err == nil && got.Status < http.StatusInternalServerError && !lacksRoute || got.IsUnsupported() {
			return nil
		}
		if time.Now().After(deadline) || wait.For(ctx, MinPause) != nil {
			return fmt.Errorf("%s was not ready after %v: %v", s.URL, limit, got)
		}
	}
}

// WaitForResponse polls the configuration endpoint until the server responds. After several
// unanswered requests, it returns the last error.
func (s *Client) WaitForResponse(ctx context.Context) error {
	var last error
	for range pings {
		got := s.Send(ctx, s.ConfigRequest(), SendOptions{})
		if got.Status != 0 || ctx.Err() != nil {
			return nil
		}
		last = got.Err
		if wait.For(ctx, pingPause) != nil {
			return nil
		}
	}
	return last
}
