package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

const (
	// issuerRetryInterval is the minimum time between discovery requests to an unavailable issuer.
	// It is also the Retry-After value sent to clients.
	issuerRetryInterval = 2 * time.Second
	issuerTimeout       = 10 * time.Second
	maxIssuerResponse   = 1 << 20
	// issuerCacheTime is how long issuer responses are cached. Without the cache, every token with
	// an unknown key ID would trigger a request to the issuer.
	issuerCacheTime = time.Second
	// keysLifetime is how long fetched keys are used, and so how long a key keeps working after the
	// issuer removes it.
	keysLifetime = time.Minute
	// keysOutageLifetime replaces keysLifetime while the issuer is unavailable.
	keysOutageLifetime = time.Hour
	// slowFetch is how long a fetch may run before new requests stop waiting for it and use the
	// previous keys.
	slowFetch = time.Second
)

// issuerKeys fetches and caches the public keys of an OpenID issuer.
type issuerKeys struct {
	settings settings.Auth
	now      func() time.Time
	log      *slog.Logger
	http     *http.Client

	mu       sync.Mutex
	url      string          // JWKS URL; empty until discovered
	current  timestampedKeys // fetches its keys on first use
	fetched  timestampedKeys // the latest set that fetched its keys successfully
	failedAt time.Time
}

// timestampedKeys is a key set and its creation time. A RemoteKeySet refetches only when it cannot
// verify a token, so it has to be replaced periodically to notice a removed key.
type timestampedKeys struct {
	*oidc.RemoteKeySet
	created time.Time
}

func newIssuerKeys(s settings.Auth, now func() time.Time, log *slog.Logger) *issuerKeys {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	return &issuerKeys{settings: s, now: now, log: log, http: &http.Client{
		Timeout:   issuerTimeout,
		Transport: &issuerTransport{transport: transport, now: now, cache: map[string]cachedResponse{}},
	}}
}

// expire forces the next request to fetch the keys. It always returns nil; the signature matches
// the other reload functions.
func (k *issuerKeys) expire() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.current, k.failedAt = timestampedKeys{}, time.Time{}
	return nil
}

// verifySignature checks a token's signature and returns its payload. It returns
// errIssuerUnavailable if the key cannot be fetched.
func (k *issuerKeys) verifySignature(ctx context.Context, token string) ([]byte, error) {
	if payload, ok := k.verifyDuringOutage(ctx, token); ok {
		return payload, nil
	}
	keys, err := k.currentKeys(ctx)
	if err != nil {
		return nil, err
	}
	// Only issuerTimeout bounds this call. If it were canceled with the request, clients with
	// shorter timeouts would mask an outage.
	payload, err := keys.VerifySignature(context.WithoutCancel(ctx), token)
	fetchError := errors.Unwrap(err) // only fetch errors wrap another error
	k.mu.Lock()
	if fetchError == nil {
		// A request that uses a newer set may have finished first.
		if !keys.created.Before(k.fetched.created) {
			k.fetched, k.failedAt = keys, time.Time{}
		}
		k.mu.Unlock()
		return payload, err
	}
	k.recordFailure(ctx, fmt.Errorf("fetch signing keys from auth.oidc.issuer: %w", fetchError))
	k.mu.Unlock()
	if verified, ok := k.verifyDuringOutage(ctx, token); ok {
		return verified, nil
	}
	return nil, errIssuerUnavailable
}

// verifyDuringOutage verifies a token with the last successfully fetched keys, but only if a fetch
// failed recently or the current one is slow.
func (k *issuerKeys) verifyDuringOutage(ctx context.Context, token string) (payload []byte, ok bool) {
	k.mu.Lock()
	keys, current, failedAt := k.fetched, k.current, k.failedAt
	k.mu.Unlock()
	now := k.now()
	age := now.Sub(current.created)
	slow := current.RemoteKeySet != keys.RemoteKeySet && slowFetch <= age && age <= issuerTimeout
	if failed := now.Sub(failedAt) < keysLifetime; !failed && !slow || now.Sub(keys.created) >= keysOutageLifetime {
		return nil, false
	}
	payload, err := keys.VerifySignature(ctx, token)
	return payload, err == nil
}

// currentKeys returns a key set younger than keysLifetime. After a failed discovery, it doesn't
// contact the issuer again for issuerRetryInterval.
func (k *issuerKeys) currentKeys(ctx context.Context) (timestampedKeys, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.now().Sub(k.current.created) < keysLifetime {
		return k.current, nil
	}
	// The key set retains this context, so it must not be a request's.
	background := oidc.ClientContext(context.Background(), k.http)
	if k.url == "" {
		if k.now().Sub(k.failedAt) < issuerRetryInterval {
			return timestampedKeys{}, errIssuerUnavailable
		}
		var err error
		if k.url, err = k.discoverKeysURL(background); err != nil {
			k.recordFailure(ctx, err)
			return timestampedKeys{}, errIssuerUnavailable
		}
	}
	k.current = timestampedKeys{oidc.NewRemoteKeySet(background, k.url), k.now()}
	return k.current, nil
}

// recordFailure logs a failed request to the issuer and records its time. The caller must hold mu.
func (k *issuerKeys) recordFailure(ctx context.Context, err error) {
	k.failedAt = k.now()
	k.log.ErrorContext(ctx, "the OpenID issuer is unavailable; tokens whose signing key is not cached get 503", slog.Any("error", err))
}

// discoverKeysURL returns the configured JWKS URL, or asks the issuer for it.
func (k *issuerKeys) discoverKeysURL(ctx context.Context) (string, error) {
	if k.settings.OIDC.JWKSURL != "" {
		return k.settings.OIDC.JWKSURL, nil
	}
	provider, err := oidc.NewProvider(ctx, k.settings.OIDC.Issuer)
	if err != nil {
		return "", fmt.Errorf("auth.oidc.issuer: %w", err)
	}
	var configuration struct {
		KeysURL string `json:"jwks_uri"`
	}
	if err := provider.Claims(&configuration); err != nil || configuration.KeysURL == "" {
		return "", errors.New("auth.oidc.issuer: the issuer's configuration has no jwks_uri")
	}
	return configuration.KeysURL, nil
}

// issuerTransport limits the size of issuer responses and caches successful ones for
// issuerCacheTime.
type issuerTransport struct {
	transport *http.Transport
	now       func() time.Time

	mu    sync.Mutex
	cache map[string]cachedResponse // by URL
}

type cachedResponse struct {
	at   time.Time
	body []byte
}

// CloseIdleConnections is called by http.Client.CloseIdleConnections.
func (t *issuerTransport) CloseIdleConnections() { t.transport.CloseIdleConnections() }

// RoundTrip implements http.RoundTripper.
func (t *issuerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	url := r.URL.String()
	t.mu.Lock()
	cached, ok := t.cache[url]
	t.mu.Unlock()
	if ok && t.now().Sub(cached.at) < issuerCacheTime {
		return &http.Response{
			Status: "200 OK", StatusCode: http.StatusOK, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
			Header: http.Header{"Content-Type": {"application/json"}}, Request: r,
			Body: io.NopCloser(bytes.NewReader(cached.body)), ContentLength: int64(len(cached.body)),
		}, nil
	}
	response, err := t.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxIssuerResponse+1))
	response.Body.Close()
	if err == nil && len(body) > maxIssuerResponse {
		err = errors.New("the issuer's response is too large")
	}
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		t.mu.Lock()
		t.cache[url] = cachedResponse{t.now(), body}
		t.mu.Unlock()
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}
