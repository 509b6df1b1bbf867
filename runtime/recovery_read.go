package runtime

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/routers"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file sends reads to the guard's own server, in the process and with the caller's headers.

const delegationHeader = "X-Iceberg-Access-Delegation"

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

// readPatiently sends a read up to three times if it fails, because some clients do not retry. A read that is
// blocked or has timed out is not repeated, because the client would not wait for it.
func (r reader) readPatiently(path string) reading {
	start := time.Now()
	found := r.read(path)
	for _, pause := range []time.Duration{20 * time.Millisecond, 100 * time.Millisecond} {
		if found.result != verdict.ReadFailed || found.isBlocked || time.Since(start) >= blockedAfter {
			break
		}
		if wait.For(r.r.Context(), pause) != nil {
			break
		}
		found = r.read(path)
	}
	return found
}

// mayBeRefused reports whether the server may have refused the caller of a read. Anybody can claim to have
// a signature, and some authentications respond with 400 or with a redirect to their login.
func (r reader) mayBeRefused(found reading) bool {
	if found.result == verdict.ReadDenied || found.isUnverified {
		return true
	}
	if r.knowsPrincipal(found) { // the authentication has accepted the caller
		return false
	}

	// With generated handlers or without a rule, a 400 may be RouteNotFound.
	isBadRequest := found.status == http.StatusBadRequest && r.state.position.wrapsServer() && r.state.hasRule()
	return isBadRequest || found.refusesCaller()
}

// knowsPrincipal reports whether the server has called WithPrincipal for the request or for its read.
func (r reader) knowsPrincipal(found reading) bool {
	return Principal(r.r.Context()) != "" || found.principal != ""
}

// readPurpose selects the form of a read.
type readPurpose int

const (
	forState readPurpose = iota
	forCredentials
	// forAuthentication ends at the guard, so that it needs no connection to the catalog's database.
	forAuthentication
	// forConflict is optional, so it ends if it may be blocked; see confirmConflict.
	forConflict
	// forStatus checks the caller's right in an API that is no catalog; see readStatus.
	forStatus
)

// maxDeniedReads bounds the reads for a caller whom the server has not accepted, because a transaction can name any number of tables.
const maxDeniedReads = 4

func (r reader) readFor(purpose readPurpose, path string) reading {
	p := r.state.position
	if r.reads.denied >= maxDeniedReads && !r.caller.isAccepted() {
		return reading{result: verdict.ReadDenied, status: http.StatusForbidden}
	}
	var inner *entry.Point
	if purpose != forAuthentication {
		inner = p.inner
	}
	found := r.readWithSeparator(inner, purpose, path)
	r.reads.add(found.result)
	return found
}

// readDirectly sends a read only from the inner layer, so that it skips the middlewares before that layer.
func (r reader) readDirectly(path string) reading {
	path = r.withKnownSeparator(path)
	return r.readAt(targetAt(r.state.position.inner), &entry.Read{Layer: int(r.state.position.layer)}, forConflict, path, false)
}

// readVia sends a read from the inner layer. If it finds no route there, it sends the read to the router in point, where
// the caller's request has entered. inner may be nil. If point is nil or path is empty, it sends no read.
func (r reader) readVia(inner, point *entry.Point, purpose readPurpose, path string) reading {
	path = r.withKnownSeparator(path)
	send := func(givesUp bool) reading {
		if !r.progress.isFinishing() {
			return r.readAlong(inner, point, purpose, path, givesUp)
		}
		// The context of the inner layer may have a transaction, so the read enters like a new request. If a rate
		// limit or the authentication stops it, the inner layer is the last resort, provided that the transaction has ended.
		found := r.readAlong(nil, point, purpose, path, false)
		if found.isStopped && inner != nil && r.progress.stage == finishingAlone {
			return r.readAlong(inner, point, purpose, path, false)
		}
		return found
	}
	switch {
	case point == nil || path == "":
		return reading{}
	case r.postponement.isActive():
		return blockedRead
	case !r.progress.isInMiddlewares() || r.g.transactional != nil:
		return send(false)
	case purpose == forAuthentication:
		return r.postponement.recheckOrPostpone(send)
	case r.state.bodyRead && r.postponement.state == beforeHandler:
		return r.postponement.readOrPostpone(strconv.Itoa(int(purpose))+strconv.FormatBool(inner == nil)+path, send)
	}
	// The read only tests the caller. If it passes no middleware before the guard, none of them can block it.
	return send(!r.state.position.isInnerDirect)
}

// readAlong tries the targets of a read one after another. For givesUp, see sendRead.
func (r reader) readAlong(inner, point *entry.Point, purpose readPurpose, path string, givesUp bool) reading {
	if purpose == forStatus {
		return r.readStatus(inner, point, path, givesUp)
	}
	return r.readObject(inner, point, purpose, path, givesUp)
}

// readObject is readAlong for a read whose body counts.
func (r reader) readObject(inner, point *entry.Point, purpose readPurpose, path string, givesUp bool) (found reading) {
	isDirect := inner != nil && r.state.position.isInnerDirect
	for target := range r.targetsOf(inner, point) {
		mark := &entry.Read{EndsAtGuard: purpose == forAuthentication, Layer: int(r.state.position.layer)}
		mark.HasReachedGuard.Store(isDirect)
		isDirect = false
		next := r.readAt(target, mark, purpose, path, givesUp)
		if next.isBlocked {
			return next
		}

		next.isStopped = !mark.HasReachedGuard.Load() && next.isRefusedOrThrottled()
		if last, isRefused := r.afterUselessRefusal(found, next, mark, point.Request); isRefused {
			last.isStopped = next.isStopped
			return last
		}

		showsMore := next.result != verdict.ReadUnsupported || next.isInconclusive
		if showsMore || found.status == 0 || found.result == verdict.ReadFailed {
			found = next
		}
		if next.refusesCaller() || !found.needsNextTarget(mark) {
			break
		}
	}
	return found
}

// isRefusedOrThrottled reports whether the response may come from an authentication, a check of rights or a rate limit.
func (r reading) isRefusedOrThrottled() bool {
	return r.refusesCaller() || isOneOf(r.status, http.StatusForbidden, http.StatusTooManyRequests)
}

// needsNextTarget reports whether another target may serve a read: this one lacks the route, or has ended with a Go error or a panic.
func (r reading) needsNextTarget(mark *entry.Read) bool {
	if r.result == verdict.ReadFailed {
		return mark.HasError.Load()
	}
	return r.result == verdict.ReadUnsupported
}

// afterUselessRefusal handles a read that was refused for a reason other than the caller's rights. For example, a
// rate limit has stopped it, or the caller's signature is valid only for the caller's own request. Such a refusal must
// not count as a denied read, so this function returns the result to use in its place, and isRefused is true.
// next is the result of the latest read, and earlier is the result of the same read at the previous target.
func (r reader) afterUselessRefusal(earlier, next reading, mark *entry.Read, caller *http.Request) (_ reading, isRefused bool) {
	switch {
	case r.isStoppedBeforeGuard(next, mark): // these middlewares have just accepted the caller's own request
		if !r.progress.isFinishing() { // otherwise the order of the middlewares is not the cause
			r.g.warnOfReads()
		}
		if earlier.status == 0 && next.result == verdict.ReadFailed {
			return next, true
		}
		return earlier, true
	case next.result == verdict.ReadDenied && r.cannotReuseCredentials(caller, next.status):
		next.result = verdict.ReadUnsupported
		isForbiddenBehindGuard := next.status == http.StatusForbidden && mark.HasReachedGuard.Load()
		next.isUnverified = Principal(r.r.Context()) == "" || isForbiddenBehindGuard
		return next, true
	}
	return reading{}, false
}

func (r reader) readAt(target readTarget, mark *entry.Read, purpose readPurpose, path string, givesUp bool) reading {
	timeout := readTimeout
	if purpose == forConflict {
		timeout = blockedAfter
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
	passesMiddlewares := !mark.HasReachedGuard.Load() && !isConfigRead(path) // the configuration may need no token
	found := r.g.sendRead(target.server, request, givesUp)
	if passesMiddlewares && httpmsg.IsSuccess(found.status) && !found.isInconclusive {
		r.g.callers.hasReusableTokens.Store(true)
	}
	if isOneOf(found.status, http.StatusBadRequest, http.StatusUnprocessableEntity) && r.state.op.isInvalidRead(path) {
		return reading{}
	}
	if r.isHiddenBeforeGuard(found, mark) {
		found.isInconclusive = true
	}
	return found
}

// isHiddenBeforeGuard reports whether a check of the authentication has ended before the guard without a clear refusal.
// Some middlewares refuse a caller with 404. If no read has ever reached the guard, the response may be the handler's.
func (r reader) isHiddenBeforeGuard(found reading, mark *entry.Read) bool {
	hasEndedEarly := mark.EndsAtGuard && !mark.HasReachedGuard.Load() && r.g.seesReads.Load()
	return hasEndedEarly && found.status != 0 && isOneOf(found.result, verdict.ReadUnsupported, verdict.ReadMissing)
}

// isStoppedBeforeGuard reports whether a middleware before the guard has stopped a read for a reason that says nothing
// about the caller's rights. If no read has ever reached the guard, it may wrap only the routes of mutations.
func (r reader) isStoppedBeforeGuard(found reading, mark *entry.Read) bool {
	if mark.EndsAtGuard { // this read tests the middlewares, so their refusal counts
		return false
	}
	if mark.HasReachedGuard.Load() || r.state.position.isBeforeAuthentication() || !r.g.seesReads.Load() {
		return false
	}
	if found.result == verdict.ReadDenied && identity.IsSigned(r.entryRequest()) {
		return true
	}
	mayBeUsedUp := httpmsg.IsUnauthenticated(found.status) && !r.g.callers.hasReusableTokens.Load()
	return mayBeUsedUp || found.status == http.StatusTooManyRequests
}

// cannotReuseCredentials reports whether a read was denied with status although its caller may have the right. A
// signature is valid only for its request, and a middleware may have removed a token that it has checked.
func (r reader) cannotReuseCredentials(caller *http.Request, status int) bool {
	if identity.IsSigned(caller) {
		return true
	}
	isAuthenticated := Principal(r.r.Context()) != ""
	return isAuthenticated && status == http.StatusUnauthorized && len(identity.Credentials(caller)) == 0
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

// targetsOf returns the routers of its two arguments, and then the handler of the http.Server.
// Each may be only a part of the next.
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
	base, _, ok := pathmatch.SplitBefore(r.state.standard.Path, original)
	target, err := url.ParseRequestURI(r.baseFor(base, path) + path)
	if !ok || err != nil {
		return nil
	}
	if original.RawQuery != "" { // it may select the tenant
		query := original.Query()
		maps.DeleteFunc(query, func(name string, _ []string) bool { return !iceberg.IsQueryOfRead(name) })
		maps.Copy(query, target.Query())
		target.RawQuery = query.Encode()
	}
	request := &http.Request{
		Method: http.MethodGet, URL: target, RequestURI: target.RequestURI(), Header: http.Header{}, Body: http.NoBody,
		Proto: caller.Proto, ProtoMajor: caller.ProtoMajor, ProtoMinor: caller.ProtoMinor,
		Host: caller.Host, RemoteAddr: caller.RemoteAddr, TLS: caller.TLS,
	}
	for name, values := range caller.Header {
		if name != r.state.op.KeyHeader && iceberg.IsHeaderOfRead(name) {
			request.Header[name] = slices.Clone(values)
		}
	}
	request.Header.Set("Cache-Control", "no-cache")
	return request.WithContext(ctx)
}
