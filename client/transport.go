package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// Transport is an http.RoundTripper that adds idempotency keys to Iceberg REST catalog mutations
// and retries them until their outcome is known. It is safe for concurrent use.
type Transport struct {
	options     Options
	routes      []route
	servers     sync.Map // server URL to its most recently fetched catalogConfig
	catalogs    sync.Map // catalogID to catalogConfig
	created     time.Time
	unknownKeys recentSet // keys of requests that ended with StateUnknown
	appliedKeys recentSet // callers' keys that succeeded
	sentCommits recentSet // digests of commits that may have been applied
	// declinedCommits holds the sent commits for which every attempt was told to retry later.
	declinedCommits recentSet
	retryKeys       retryKeys
}

var _ http.RoundTripper = (*Transport)(nil)

// NewTransport returns a Transport, or an error if an option is invalid.
func NewTransport(options Options) (*Transport, error) {
	options = options.withDefaults()
	if err := options.validate(); err != nil {
		return nil, err
	}
	return &Transport{options: options, routes: newRoutes(options.Operations), created: options.Clock.Now()}, nil
}

// RoundTrip sends a request and returns the final response. It retries keyed mutations and, with
// Options.ResolveCommits, requests that change nothing. Other requests are sent once. It returns an
// *Error if a mutation gets no final response.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	m, ok := t.findMutation(r)
	if !ok {
		return t.sendOther(r, m)
	}
	deadline, hasDeadline := r.Context().Deadline()
	if !hasDeadline || r.Cancel == nil { //nolint:staticcheck // http.Client sets Cancel if it has a Timeout
		return t.sendMutation(r, m)
	}
	// Finish just before http.Client's Timeout, after which it would keep only the text of our
	// *Error.
	ctx, cancel := context.WithDeadline(r.Context(), deadline.Add(-min(time.Until(deadline)/10, 250*time.Millisecond)))
	response, err := t.sendMutation(r.WithContext(ctx), m)
	cancelAfterBody(response, cancel)
	return response, err
}

func (t *Transport) sendMutation(r *http.Request, m match) (*http.Response, error) {
	config, err := t.configFor(r, m)
	if err != nil {
		closeBody(r)
		return nil, t.newRetryLoop(r, m.op, 0).newError(0, nil, err)
	}
	l := t.newRetryLoop(r, m.op, config.lifetime)
	l.expectsHTTP2 = t.expectsHTTP2(m.server)
	l.forDuckDB = t.options.ResolveCommits && iceberg.EngineOf(r.Header).RepeatsWithoutKey()
	isResolved := l.needsResolving()
	if isResolved || l.keyed {
		if err := l.buffer(); err != nil {
			return nil, err
		}
	}
	if l.keyed {
		l.addKey()
	}

	send := l.send
	if isResolved {
		send = func() (*http.Response, error) { return t.sendAndResolve(l, config) }
	}
	response, err := send()

	t.rememberKey(l, response, err)
	return response, err
}

// rememberKey records whether the request's key may have been applied, for the caller's next request
// with it.
func (t *Transport) rememberKey(l *retryLoop, response *http.Response, err error) {
	lacksOutcome := err != nil || isTemporary(response.StatusCode)
	if l.mayHaveApplied && lacksOutcome && l.key != "" {
		t.unknownKeys.add(l.key)
	} else if err == nil && isSuccess(response.StatusCode) && l.hasCallerKey && t.options.ResolveCommits {
		t.appliedKeys.add(l.key) // the engine may not get this response
	}
}

// buffer prepares the request to be sent repeatedly, and its responses to be inspected.
func (l *retryLoop) buffer() error {
	if err := bufferBody(l.request, l.options.MaxBuffer); err != nil {
		return l.newError(0, nil, err)
	}
	l.buffered = true
	acceptOnlyReadable(l.request.Header)
	return nil
}

// needsResolving reports whether Options.ResolveCommits may apply to the mutation. Whether it
// actually does depends on the body.
func (l *retryLoop) needsResolving() bool {
	if !l.options.ResolveCommits {
		return false
	}
	effect := l.standard.Effect
	if l.forDuckDB || effect == iceberg.Commit || l.keepsKeyForRetry() {
		return true
	}
	mayBeHarmless := effect == iceberg.Create || effect == iceberg.Plan
	return mayBeHarmless && !l.keyed
}

// keepsKeyForRetry reports whether the engine may retry the request without a key or with a new
// one, in which case the Transport must give the retry this request's key.
func (l *retryLoop) keepsKeyForRetry() bool {
	return l.keyed && (iceberg.EngineOf(l.request.Header).RenewsToken() || l.isJavaDrop() && !l.hasCallerKey)
}

// configFor returns the server configuration that applies to a mutation. Its lifetime is 0 if the
// mutation must not rely on a key.
func (t *Transport) configFor(r *http.Request, m match) (catalogConfig, error) {
	if !m.op.Idempotent {
		return catalogConfig{}, nil
	}
	config, err := t.loadConfig(r, m)
	if t.options.DisableKeys { // an invalid lifetime is irrelevant without keys
		config.lifetime = 0
		config.err = nil
	}
	return config, cmp.Or(err, config.err)
}

// sendAndResolve sends a mutation with the protection of Options.ResolveCommits.
func (t *Transport) sendAndResolve(l *retryLoop, config catalogConfig) (response *http.Response, err error) {
	body, err := readBuffered(l.request, t.options.MaxBuffer)
	if err != nil {
		return nil, l.newError(0, nil, fmt.Errorf("reading the request body: %w", err))
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(append(body, l.request.URL.String()...)))
	keepsKey := l.keepsKeyForRetry()
	if keepsKey {
		// The same request from another engine is not a retry.
		end := t.retryKeys.begin(l, fmt.Sprint(digest, l.hasCallerKey, l.request.UserAgent()))
		defer func() { end(l.expectedRetry(response)) }()
	}
	r := &reader{options: l.options, op: l.op, standard: l.standard, mutation: l.request, separator: iceberg.Separator(config.separator)}
	commit := parseCommit(l.standard.Rule, body)
	isRecognizable := commit != nil && commit.IsRecognizable()
	isHarmless := l.standard.Effect == iceberg.Plan || l.standard.IsStaged(func() []byte { return body })
	switch {
	case isRecognizable:
		response, err = t.newCommitLoop(l, &commitLookup{r, commit}, digest).resolve()
	case isHarmless && !l.keyed:
		return l.sendHarmless()
	case keepsKey && l.unprotected && !isHarmless: // the key expired before the engine's retry
		return nil, l.newError(0, ErrLifetime, errSentBefore)
	case l.forDuckDB:
		response, err = l.sendForDuckDB(r, body)
	case keepsKey:
		response, err = l.send()
	default:
		return l.send()
	}
	if err != nil {
		return l.respondToEngine(err, isRecognizable)
	}
	return response, nil
}

// respondToEngine converts err into a response if that lets the engine continue safely.
func (l *retryLoop) respondToEngine(err error, isProtected bool) (*http.Response, error) {
	if l.truncatedSuccess != nil {
		return newResponse(l.request, http.StatusOK, l.truncatedSuccess), nil
	}
	engine := iceberg.EngineOf(l.request.Header)
	mayLoseFiles := isProtected && engine.DeletesAfterExpiredToken()
	wouldNotResend := l.forDuckDB && !isProtected && !l.duckDBRetries()
	if !engine.RenewsToken() || mayLoseFiles || wouldNotResend {
		return nil, err
	}
	return l.askForNewToken(err)
}

// readBuffered returns up to limit bytes of a body prepared by bufferBody.
func readBuffered(r *http.Request, limit int64) ([]byte, error) {
	if r.GetBody == nil {
		return nil, nil
	}
	body, err := r.GetBody()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, limit))
}

// cancelAfterBody calls cancel once the response body no longer needs the connection: on Close if
// it is streamed, and immediately otherwise.
func cancelAfterBody(response *http.Response, cancel func()) {
	if response != nil {
		if body, ok := response.Body.(streamedBody); ok {
			response.Body = streamedBody{body, func() error { defer cancel(); return body.Close() }}
			return
		}
	}
	cancel()
}

// CloseIdleConnections closes the idle connections of Options.Base.
// http.Client.CloseIdleConnections calls it.
func (t *Transport) CloseIdleConnections() { t.options.closeIdleConnections() }

// sendOther sends a non-mutating request without adding a key, and caches the server's
// configuration if the response contains it.
func (t *Transport) sendOther(r *http.Request, m match) (response *http.Response, err error) {
	switch op := harmlessOperation(r, m); {
	case !t.options.ResolveCommits:
		response, err = t.options.Base.RoundTrip(r)
	case op != nil:
		response, err = t.retryHarmless(r, op)
	default:
		response, err = t.forwardOnce(r)
	}
	if err == nil {
		t.cacheConfig(r, response)
	}
	return response, err
}

// closeBody closes the body of an unsent request, as http.RoundTripper requires.
func closeBody(r *http.Request) {
	if r.Body != nil {
		_ = r.Body.Close()
	}
}

// streamedBody is a response body that still reads from the connection, typically because it is too
// large to buffer. Reader yields any bytes already consumed, followed by the rest.
type streamedBody struct {
	io.Reader
	close func() error
}

func (b streamedBody) Close() error { return b.close() }
