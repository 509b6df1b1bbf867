package runtime

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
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
		if found.result != verdict.ReadFailed || found.isBlocked || time.Since(start)+pause > time.Second/2 || wait.For(r.r.Context(), pause) != nil {
			return found
		}
	}
}

// mayBeRefused reports whether the server may have refused the caller of a read. Anybody can claim to have
// a signature, and some authentications respond with 400 or with a redirect to their login.
func (r reader) mayBeRefused(found reading) bool {
	isBadRequest := found.status == http.StatusBadRequest && r.state.position.wrapsServer() && r.state.hasRule() // else it may be RouteNotFound
	return found.result == verdict.ReadDenied || found.isUnverified ||
		Principal(r.r.Context()) == "" && found.principal == "" && (isBadRequest || found.refusesCaller())
}

// readPurpose selects the form of a read.
type readPurpose int

const (
	forState readPurpose = iota
	forCredentials
	// forAuthentication ends at the guard, so that it needs no connection to the catalog's database.
	forAuthentication
	// forConflict is optional, so it gets little time; see confirmConflict.
	forConflict
	// forStatus checks the caller's right in an API that is no catalog; see readStatus.
	forStatus
)

// maxDeniedReads bounds the reads for a caller whom the server has not accepted, because a transaction can name any number of tables.
const maxDeniedReads = 4

func (r reader) readFor(purpose readPurpose, path string) reading {
	p := r.state.position
	if r.deniedReads >= maxDeniedReads && !r.isAccepted() {
		return reading{result: verdict.ReadDenied, status: http.StatusForbidden}
	}
	var inner *entry.Point
	if purpose != forAuthentication {
		inner = p.inner
	}
	found := r.readVia(inner, p.entry, purpose, path)
	switch found.result {
	case verdict.ReadDenied:
		r.deniedReads++
	case verdict.ReadFound, verdict.ReadMissing:
		r.hasReadFirst = true
	}
	return found
}

// readDirectly sends a read only to the guard's own position.
func (r reader) readDirectly(path string) reading {
	return r.readAt(targetAt(r.state.position.inner), &entry.Read{Layer: int(r.state.position.layer)}, forConflict, path, 0)
}

// readVia sends a read to the guard's own position, and then to an entry point if it has found no route there.
// inner may be nil. If point is nil or path is empty, it sends no read.
func (r reader) readVia(inner, point *entry.Point, purpose readPurpose, path string) reading {
	send := func(patience time.Duration) reading {
		if !r.hasLeftChain {
			return r.readAlong(inner, point, purpose, path, patience)
		}
		// The context at the guard's position may have a transaction, so the read enters like a new request. If a rate
		// limit or the authentication stops it, that position is the last resort, provided that the transaction has ended.
		found := r.readAlong(nil, point, purpose, path, 0)
		if found.isStopped && inner != nil && r.hasClosedChain {
			return r.readAlong(inner, point, purpose, path, 0)
		}
		return found
	}
	switch {
	case point == nil || path == "":
		return reading{}
	case r.postponed != nil:
		return blockedRead
	case !r.isWithinChain() || r.g.transactional != nil:
		return send(0)
	case r.state.bodyRead && !r.hasRun && purpose != forAuthentication:
		return r.readOrMakeWay(strconv.Itoa(int(purpose))+strconv.FormatBool(inner == nil)+path, send)
	case r.state.position.isInnerDirect: // the read only tests the caller, and a slow authentication may still follow the guard
		return send(readTimeout)
	}
	return send(blockedAfter)
}

// readAlong tries the targets of a read in turn. For patience, see sendRead.
func (r reader) readAlong(inner, point *entry.Point, purpose readPurpose, path string, patience time.Duration) reading {
	if purpose == forStatus {
		return r.readStatus(inner, point, path, patience)
	}
	return r.readObject(inner, point, purpose, path, patience)
}

// readObject is readAlong for a read whose body counts.
func (r reader) readObject(inner, point *entry.Point, purpose readPurpose, path string, patience time.Duration) (found reading) {
	isDirect := inner != nil && r.state.position.isInnerDirect
	for target := range r.targetsOf(inner, point) {
		mark := &entry.Read{EndsAtGuard: purpose == forAuthentication, Layer: int(r.state.position.layer)}
		mark.HasReachedGuard.Store(isDirect)
		isDirect = false
		next := r.readAt(target, mark, purpose, path, patience)
		if next.isBlocked {
			return next
		}
		next.isStopped = !mark.HasReachedGuard.Load() && (next.refusesCaller() || isOneOf(next.status, http.StatusForbidden, http.StatusTooManyRequests))
		if last, isRefused := r.afterUselessRefusal(found, next, mark, point.Request); isRefused {
			last.isStopped = next.isStopped
			return last
		}
		if next.result != verdict.ReadUnsupported || next.refusesCaller() || found.status == 0 || found.result == verdict.ReadFailed {
			found = next
		}
		if next.refusesCaller() || found.result != verdict.ReadUnsupported && (found.result != verdict.ReadFailed || !mark.HasError.Load()) {
			break
		}
	}
	return found
}

// afterUselessRefusal handles a read that was refused for a reason other than the caller's rights. For example, a
// rate limit has stopped it, or the caller's signature is valid only for the caller's own request. Such a refusal must
// not count as a denied read, so this function returns the result to use in its place, and isRefused is true.
// next is the result of the latest read, and earlier is the result of the same read at the previous target.
func (r reader) afterUselessRefusal(earlier, next reading, mark *entry.Read, caller *http.Request) (_ reading, isRefused bool) {
	switch {
	case r.isStoppedBeforeGuard(next, mark): // these middlewares have just accepted the caller's own request
		if !r.hasLeftChain { // otherwise the guard's position is not the cause
			r.g.warnOfReads()
		}
		if earlier.status == 0 && next.result == verdict.ReadFailed {
			return next, true
		}
		return earlier, true
	case next.result == verdict.ReadDenied && r.cannotReuseCredentials(caller, next.status):
		next.result = verdict.ReadUnsupported
		next.isUnverified = Principal(r.r.Context()) == "" || next.status == http.StatusForbidden && mark.HasReachedGuard.Load()
		return next, true
	}
	return reading{}, false
}

func (r reader) readAt(target readTarget, mark *entry.Read, purpose readPurpose, path string, patience time.Duration) reading {
	timeout := readTimeout
	if isOneOf(purpose, forAuthentication, forConflict) {
		timeout = recheckTimeout
	}
	ctx, cancel := context.WithTimeout(entry.WithRead(target.ctx, mark), timeout)
	defer cancel()
	request := r.newRead(ctx, target.caller, target.url, path)
	if request == nil {
		return reading{}
	}
	if purpose != forCredentials {
		request.Header.Del(delegationHeader)
	}
	return r.g.sendRead(target.server, request, patience)
}

// isStoppedBeforeGuard reports whether a middleware before the guard has stopped a read for a reason that says nothing
// about the caller's rights. If no read has ever reached the guard, it may wrap only the routes of mutations.
func (r reader) isStoppedBeforeGuard(found reading, mark *entry.Read) bool {
	if mark.EndsAtGuard || mark.HasReachedGuard.Load() || r.state.position.isBeforeAuthentication() || !r.g.seesReads.Load() {
		return false
	}
	return isUnauthenticated(found.status) || found.status == http.StatusTooManyRequests ||
		found.result == verdict.ReadDenied && isSigned(r.entryRequest())
}

// cannotReuseCredentials reports whether a read was denied with status although its caller may have the right. A
// signature is valid only for its request, and a middleware may have removed a token that it has checked.
func (r reader) cannotReuseCredentials(caller *http.Request, status int) bool {
	return isSigned(caller) || Principal(r.r.Context()) != "" && status == http.StatusUnauthorized && len(credentialsOf(caller)) == 0
}

// readTarget is a handler that may route a read, with the caller's request, context and URL at that handler.
type readTarget struct {
	ctx    context.Context
	server http.Handler
	caller *http.Request
	url    *url.URL
}

func targetAt(p *entry.Point) readTarget {
	return readTarget{routers.WithoutChiRoute(context.WithoutCancel(p.Request.Context())), p.Server, p.Request, p.Request.URL}
}

// targetsOf returns the routers of both points, and then the handler of the http.Server. Each may be only a part of the next.
func (r reader) targetsOf(inner, point *entry.Point) iter.Seq[readTarget] {
	return func(yield func(readTarget) bool) {
		for _, p := range []*entry.Point{inner, point} {
			if p != nil && p.Server != nil && !yield(targetAt(p)) {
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
		yield(readTarget{ctx, handler, point.Request, sent})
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
	if original.RawQuery != "" { // it may select the tenant
		query := original.Query()
		query.Del("purgeRequested")
		query.Del("snapshots")
		target.RawQuery = query.Encode()
	}
	request := &http.Request{
		Method: http.MethodGet, URL: target, RequestURI: target.RequestURI(), Header: http.Header{}, Body: http.NoBody,
		Proto: caller.Proto, ProtoMajor: caller.ProtoMajor, ProtoMinor: caller.ProtoMinor,
		Host: caller.Host, RemoteAddr: caller.RemoteAddr, TLS: caller.TLS,
	}
	for name, values := range caller.Header {
		describesMutation := strings.HasPrefix(name, "Content-") || strings.HasPrefix(name, "If-") || strings.HasSuffix(name, "Method-Override")
		if !describesMutation && !isOneOf(name, r.state.op.KeyHeader, "Accept-Encoding", "Expect", "Range") {
			request.Header[name] = slices.Clone(values)
		}
	}
	request.Header.Set("Cache-Control", "no-cache")
	return request.WithContext(ctx)
}

// sendRead returns when the context of r ends, also if a middleware waits for a lock that the
// caller's request holds. Guard.Close waits for the handler.
// If patience is not zero, the read counts as blocked after that time, or if it does not reach the guard quickly.
func (g *Guard) sendRead(server http.Handler, r *http.Request, patience time.Duration) reading {
	ctx, principal := watchPrincipal(r.Context())
	*r = *r.WithContext(ctx)                                // the guard has made r, so it needs no copy
	done, isCounted := make(chan reading, 2), g.startWork() // a statusWriter reports before the handler returns
	report := func(found reading) {
		found.principal = principal.name()
		done <- found
	}
	go func() {
		a := &attempt{header: http.Header{}}
		start := time.Now()
		err := callHandler(func(w http.ResponseWriter, r *http.Request) error {
			if entry.ReadOf(ctx).EndsAtStatus {
				w = &statusWriter{header: a.header, ctx: ctx, report: report}
			}
			server.ServeHTTP(w, r)
			return nil
		}, a, r)
		found := reading{result: verdict.ReadFailed}
		if hasTimedOut := a.status == 0 && time.Since(start) > lateAfter; err == nil && !hasTimedOut {
			found = a.toReading()
		}
		if err != nil {
			entry.ReadOf(ctx).HasError.Store(true)
		}
		if isCounted {
			g.endWork()
		}
		report(found)
	}()
	var blocked <-chan time.Time
	if patience > 0 {
		blocked = time.After(blockedInMiddlewareAfter)
	}
	for {
		select {
		case found := <-done:
			return found
		case <-ctx.Done():
			return reading{result: verdict.ReadFailed}
		case <-blocked:
			if patience == 0 || !entry.ReadOf(ctx).HasReachedGuard.Load() {
				return blockedRead
			}
			blocked, patience = time.After(patience), 0
		}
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
