package runtime

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/routers"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file sends reads to the guard's own server, in the process and with the caller's headers.

const (
	readTimeout      = 10 * time.Second
	delegationHeader = "X-Iceberg-Access-Delegation"
)

// reader sends the reads of a request. Both implementations of recovery contain it.
type reader struct{ *exchange }

func (r reader) engine() iceberg.Engine { return iceberg.EngineOf(r.r.Header) }

// engineTraits returns the traits that depend only on the client.
func (r reader) engineTraits() traits {
	engine := r.engine()
	return traits{
		takesConflictAsFinal: engine.TakesConflictAsFinal(),
		hasFewRetries:        engine.HasFewRetries(),
		deletesAfterAnyError: engine.DeletesAfterAnyError(),
	}
}

func (r reader) probe() reading { return r.read(iceberg.NamespacesPath) }

// read sends a GET request for an escaped path below the prefix. It asks for no storage credentials.
func (r reader) read(path string) reading { return r.readFor(forState, path) }

// readPatiently repeats a read that fails quickly, because some clients do not retry.
func (r reader) readPatiently(path string) reading {
	start := time.Now()
	for pause := 20 * time.Millisecond; ; pause *= 5 {
		found := r.read(path)
		if found.result != verdict.ReadFailed || time.Since(start)+pause > time.Second/2 || wait.For(r.r.Context(), pause) != nil {
			return found
		}
	}
}

// mayBeRefused reports whether the server may have refused the caller of a read. Anybody can claim to have
// a signature, and some authentications respond with 400 or with a redirect to their login.
func (r reader) mayBeRefused(found reading) bool {
	return found.result == verdict.ReadDenied || Principal(r.r.Context()) == "" && found.principal == "" &&
		(found.status == http.StatusBadRequest && r.state.position.isBeforeAuthentication() && r.state.hasRule() || // else it may be RouteNotFound
			isOneOf(found.status, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect,
				http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, statusAuthenticationTimeout))
}

// readPurpose selects the form of a read.
type readPurpose int

const (
	forState readPurpose = iota
	forCredentials
	// forAuthentication ends at the guard, so that it needs no connection to the catalog's database.
	forAuthentication
)

type readPurposeKey struct{}

func endsAtGuard(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Context().Value(readPurposeKey{}) == forAuthentication
}

func (r reader) readFor(purpose readPurpose, path string) reading {
	return r.readVia(r.state.position.entry, purpose, path)
}

// readVia sends a read to an entry point. If point is nil or path is empty, it sends none.
func (r reader) readVia(point *entry.Point, purpose readPurpose, path string) (found reading) {
	if point == nil || path == "" {
		return found
	}
	timeout := readTimeout
	if purpose == forAuthentication {
		timeout = recheckTimeout
	}
	for target := range r.targetsOf(point) {
		ctx, cancel := context.WithTimeout(context.WithValue(target.ctx, readPurposeKey{}, purpose), timeout)
		if request := r.newRead(ctx, point.Request, target.url, path); request != nil {
			if purpose != forCredentials {
				request.Header.Del(delegationHeader)
			}
			if next := r.g.sendRead(target.server, request); next.result != verdict.ReadUnsupported || found.status == 0 {
				found = next
			}
		}
		cancel()
		if found.result != verdict.ReadUnsupported {
			break
		}
	}
	if found.result == verdict.ReadDenied && r.cannotReuseCredentials(point.Request, found.status) {
		found.result = verdict.ReadUnsupported
	}
	return found
}

// cannotReuseCredentials reports whether a read was denied with status although its caller may have the right. A
// signature is valid only for its request, and a middleware may have removed a token that it has checked.
func (r reader) cannotReuseCredentials(caller *http.Request, status int) bool {
	return isSigned(caller) || Principal(r.r.Context()) != "" && status == http.StatusUnauthorized && len(credentialsOf(caller)) == 0
}

// readTarget is a handler that may route a read, with the context and the URL that the caller's request had there.
type readTarget struct {
	ctx    context.Context
	server http.Handler
	url    *url.URL
}

// targetsOf returns the router of an entry point, and then the handler of the http.Server. The first may be
// only a part of the server.
func (r reader) targetsOf(point *entry.Point) iter.Seq[readTarget] {
	return func(yield func(readTarget) bool) {
		if point.Server != nil {
			ctx := routers.WithoutChiRoute(context.WithoutCancel(point.Request.Context()))
			if !yield(readTarget{ctx, point.Server, point.Request.URL}) {
				return
			}
		}
		server := httpServerOf(r.r)
		sent, err := url.ParseRequestURI(point.Request.RequestURI)
		if server == nil || err != nil {
			return
		}
		ctx := context.WithValue(context.Background(), http.ServerContextKey, server)
		ctx = context.WithValue(ctx, http.LocalAddrContextKey, r.r.Context().Value(http.LocalAddrContextKey))
		handler := server.Handler
		if handler == nil {
			handler = http.DefaultServeMux
		}
		yield(readTarget{ctx, handler, sent})
	}
}

// newRead returns a copy of the caller's request that reads another path. original is the URL of the
// caller's request. The result is nil if that URL does not end with the path of the operation.
func (r reader) newRead(ctx context.Context, caller *http.Request, original *url.URL, path string) *http.Request {
	base, _, ok := r.state.splitPath(original)
	target, err := url.ParseRequestURI(r.baseFor(base, path) + path)
	if !ok || err != nil {
		return nil
	}
	query := original.Query() // it may select the tenant
	query.Del("purgeRequested")
	query.Del("snapshots")
	target.RawQuery = query.Encode()
	request := &http.Request{
		Method: http.MethodGet, URL: target, RequestURI: target.RequestURI(), Header: http.Header{}, Body: http.NoBody,
		Proto: caller.Proto, ProtoMajor: caller.ProtoMajor, ProtoMinor: caller.ProtoMinor,
		Host: caller.Host, RemoteAddr: caller.RemoteAddr, TLS: caller.TLS,
	}
	for name, values := range caller.Header.Clone() {
		describesMutation := strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasSuffix(name, "Method-Override")
		if !describesMutation && !isOneOf(name, r.state.op.KeyHeader, "Accept-Encoding", "Expect", "Range") {
			request.Header[name] = values
		}
	}
	request.Header.Set("Cache-Control", "no-cache")
	return request.WithContext(ctx)
}

// sendRead returns when the context of r ends, also if a middleware waits for a lock that the
// caller's request holds. Guard.Close waits for the handler.
func (g *Guard) sendRead(server http.Handler, r *http.Request) reading {
	ctx, principal := watchPrincipal(r.Context())
	done, isCounted := make(chan reading, 1), g.startWork()
	go func() {
		a := &attempt{header: http.Header{}}
		start := time.Now()
		err := callHandler(func(w http.ResponseWriter, r *http.Request) error {
			server.ServeHTTP(w, r)
			return nil
		}, a, r.WithContext(ctx))
		found := reading{result: verdict.ReadFailed}
		if hasTimedOut := a.status == 0 && time.Since(start) > lateAfter; err == nil && !hasTimedOut {
			found = a.toReading()
		}
		found.principal = principal.name()
		if isCounted {
			g.endWork()
		}
		done <- found
	}()
	select {
	case found := <-done:
		return found
	case <-ctx.Done():
		return reading{result: verdict.ReadFailed}
	}
}

func (a *attempt) toReading() reading {
	found := reading{status: a.status, header: a.header}
	body, _ := decodeResponse(a.header, nil, a.body.Bytes(), maxStoredBody)
	switch status := a.status; {
	case status == http.StatusOK:
		if found.object = splitObject(body); found.object != nil {
			found.result = verdict.ReadFound
		}
	case status == http.StatusNotFound: // a router sends it too, before any authentication
		var response struct{ Error struct{ Type string } }
		if json.Unmarshal(body, &response) == nil && strings.HasPrefix(response.Error.Type, "NoSuch") {
			found.result = verdict.ReadMissing
		}
	case isOneOf(status, http.StatusUnauthorized, http.StatusForbidden, statusAuthenticationTimeout):
		found.result = verdict.ReadDenied
	case isTimeout(status), status == http.StatusTooManyRequests,
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		found.result = verdict.ReadFailed
	}
	return found
}
