package runtime

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file sends reads to the guard's own server, in the process and with the caller's headers.

const (
	readTimeout      = 10 * time.Second
	delegationHeader = "X-Iceberg-Access-Delegation"
	namespacesPath   = "/namespaces"
)

type readResult int

const (
	readUnsupported readResult = iota // the server has no such route, or the guard cannot reach it
	readFound
	readMissing // the catalog reports that the object does not exist
	readDenied
	readFailed // a later read may succeed
)

// reading is the response to a read.
type reading struct {
	result    readResult
	status    int
	header    http.Header
	object    jsonObject // the body, for readFound
	principal string     // set if the server has called WithPrincipal
}

// mayBeRefused reports whether the server may have refused the caller of a read. Anybody can claim to have
// a signature, and some authentications respond with 400 or with a redirect to their login.
func (x *exchange) mayBeRefused(found reading) bool {
	return found.result == readDenied || Principal(x.r.Context()) == "" && found.principal == "" &&
		(found.status == http.StatusBadRequest && x.state.outermost && x.state.iceberg != "" || // else it may be RouteNotFound
			isOneOf(found.status, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect,
				http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, statusAuthenticationTimeout))
}

// claimEntry returns the entry point for the reads of a request, or nil if the guard must not read.
func (g *Guard) claimEntry(r *http.Request, state *requestState) *entry.Point {
	point := entry.Of(r.Context())
	if point != nil {
		point.Claim()
	}
	switch {
	case state.iceberg == "" && !state.outermost, r.Context().Value(transactionKey{}) != nil:
		return nil
	case point == nil && (g.cfg.Authorize == nil || g.cfg.Reconcile == nil || g.cfg.Replay == nil):
		return &entry.Point{Request: r}
	}
	return point
}

// httpServerOf returns the server that has received a request, or nil.
func httpServerOf(r *http.Request) *http.Server {
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	return server
}

// canRead reports whether the guard can reach the server's router.
func (x *exchange) canRead() bool {
	return x.state.entry != nil && (x.state.entry.Server != nil || httpServerOf(x.r) != nil)
}

// read sends a GET request for an escaped path below the prefix. It asks for no storage credentials.
func (x *exchange) read(path string) reading { return x.readFor(forState, path) }

// readFromOutside is like read, but passes the middlewares before the entry point too.
func (x *exchange) readFromOutside(path string) reading {
	outside := *x
	outside.state = &requestState{endpoint: x.state.endpoint, entry: &entry.Point{Request: x.entryRequest()}}
	return outside.read(path)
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

func (x *exchange) readFor(purpose readPurpose, path string) (found reading) {
	point := x.state.entry
	if point == nil || path == "" {
		return found
	}
	timeout := readTimeout
	if purpose == forAuthentication {
		timeout = recheckTimeout
	}
	send := func(ctx context.Context, server http.Handler, original *url.URL) {
		ctx, cancel := context.WithTimeout(context.WithValue(ctx, readPurposeKey{}, purpose), timeout)
		defer cancel()
		if r := x.newRead(ctx, original, path); r != nil {
			if purpose != forCredentials {
				r.Header.Del(delegationHeader)
			}
			if next := x.g.sendRead(server, r); next.result != readUnsupported || found.status == 0 {
				found = next
			}
		}
	}
	if point.Server != nil {
		send(unroutedContext{context.WithoutCancel(point.Request.Context())}, point.Server, point.Request.URL)
	}
	// The entry point may be only a part of the server, or a single route.
	if server := httpServerOf(x.r); server != nil && found.result == readUnsupported {
		if sent, err := url.ParseRequestURI(point.Request.RequestURI); err == nil {
			ctx := context.WithValue(context.Background(), http.ServerContextKey, server)
			handler := server.Handler
			if handler == nil {
				handler = http.DefaultServeMux
			}
			send(context.WithValue(ctx, http.LocalAddrContextKey, x.r.Context().Value(http.LocalAddrContextKey)), handler, sent)
		}
	}
	// A signature is valid only for its request, and a middleware may have removed a token that it has checked.
	isTokenRemoved := Principal(x.r.Context()) != "" && found.status == http.StatusUnauthorized && len(credentialsOf(point.Request)) == 0
	if found.result == readDenied && (isSigned(point.Request) || isTokenRemoved) {
		found.result = readUnsupported
	}
	return found
}

// newRead returns a copy of the caller's request that reads another path. original is the URL of the
// caller's request. The result is nil if that URL does not end with the path of the operation.
func (x *exchange) newRead(ctx context.Context, original *url.URL, path string) *http.Request {
	base, _, ok := x.state.splitPath(original)
	target, err := url.ParseRequestURI(base + path)
	if !ok || err != nil {
		return nil
	}
	query := original.Query() // it may select the tenant
	query.Del("purgeRequested")
	query.Del("snapshots")
	target.RawQuery = query.Encode()
	caller := x.state.entry.Request
	r := &http.Request{
		Method: http.MethodGet, URL: target, RequestURI: target.RequestURI(), Header: http.Header{}, Body: http.NoBody,
		Proto: caller.Proto, ProtoMajor: caller.ProtoMajor, ProtoMinor: caller.ProtoMinor,
		Host: caller.Host, RemoteAddr: caller.RemoteAddr, TLS: caller.TLS,
	}
	for name, values := range caller.Header.Clone() {
		describesMutation := strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasSuffix(name, "Method-Override")
		if !describesMutation && !isOneOf(name, x.state.op.KeyHeader, "Accept-Encoding", "Expect", "Range") {
			r.Header[name] = values
		}
	}
	r.Header.Set("Cache-Control", "no-cache")
	return r.WithContext(ctx)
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
		found := reading{result: readFailed}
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
		return reading{result: readFailed}
	}
}

func (a *attempt) toReading() reading {
	found := reading{status: a.status, header: a.header}
	body, _ := decodeResponse(a.header, nil, a.body.Bytes(), maxStoredBody)
	switch status := a.status; {
	case status == http.StatusOK:
		if found.object = splitObject(body); found.object != nil {
			found.result = readFound
		}
	case status == http.StatusNotFound: // a router sends it too, before any authentication
		var response struct{ Error struct{ Type string } }
		if json.Unmarshal(body, &response) == nil && strings.HasPrefix(response.Error.Type, "NoSuch") {
			found.result = readMissing
		}
	case isOneOf(status, http.StatusUnauthorized, http.StatusForbidden, statusAuthenticationTimeout):
		found.result = readDenied
	case isTimeout(status), status == http.StatusTooManyRequests,
		status >= http.StatusInternalServerError && status != http.StatusNotImplemented:
		found.result = readFailed
	}
	return found
}

// unroutedContext hides the result of an outer chi router. An inner chi router would take the method
// and the path from it, and run the mutation's handler for a read.
type unroutedContext struct{ context.Context }

func (c unroutedContext) Value(key any) any {
	if named, ok := key.(fmt.Stringer); ok && named.String() == "chi context value RouteContext" {
		return nil
	}
	return c.Context.Value(key)
}

// refusalOf returns the error for a caller whose read was denied.
func (x *exchange) refusalOf(found reading) *Error {
	if challenge := found.header["Www-Authenticate"]; challenge != nil {
		x.w.Header()["Www-Authenticate"] = challenge
	}
	return statusError(found.status)
}

func statusError(status int) *Error {
	return Errorf(status, "", "%d %s", status, http.StatusText(status))
}
