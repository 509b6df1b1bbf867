package runtime

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/store"
)

// A guard knows that the team has made a Middleware, but only a request shows whether a route has it. Until then, the
// route is unproven, and Protect reserves a marker before it passes a key on. The marker is a record under a key of its own,
// so it does not disturb the Middleware. It is released when the request reaches the Middleware, or is refused.
// Otherwise it stays, and tells each node that Protect must handle the retry.

// The values of store.Claim.Audit in a marker.
const (
	markPassedOn = "passed on" // the handler may have run without the guard
	markGuarded  = "guarded"   // Protect has run the guard for this key
)

// maxCopiedRequest is the size of the largest body that is kept while it passes an unproven route. After a
// larger request without Middleware, the retry is handled as after a lost attempt.
const maxCopiedRequest = 128 << 10

// routeIDOf returns a hash of the operation, host, base path and prefix of a request. Routers choose middlewares by these.
func routeIDOf(r *http.Request, op *Operation) callerID {
	base, tail := fullPath(r), op.Path
	if _, rest, hasPrefix := strings.Cut(tail, "{prefix}"); hasPrefix {
		tail = rest
	}
	for range strings.Count(tail, "/") {
		base = base[:max(strings.LastIndexByte(base, '/'), 0)]
	}
	return callerID(maphash.Comparable(callerSeed, [3]string{op.ID, r.Host, base}))
}

// newMarker returns the request that holds the marker for the key of r.
func (g *Guard) newMarker(w http.ResponseWriter, r *http.Request, op *Operation, mark string) *keyedRequest {
	k := &keyedRequest{exchange: g.newExchange(w, r, newState(op))}
	sum := sha256.Sum256([]byte("marker\n" + strings.ToLower(r.Header.Get(op.KeyHeader)) + "\n" + op.ID + "\n" + normalizePath(fullPath(r))))
	k.claim = store.Claim{
		Key:     fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], []byte{0x80 | sum[6]&15, sum[7]}, []byte{0x80 | sum[8]&63, sum[9]}, sum[10:16]),
		Binding: store.Binding{Operation: op.ID + " marker", Principal: sha256.Sum256(nil), Request: sum},
		Lease:   g.cfg.Lease, Retain: g.cfg.Lifetime + g.cfg.Grace, Audit: mark, NoTakeover: true,
	}
	return k
}

// serveUnproven serves a request with a key on an unproven route. serve runs the guard at this layer.
func (g *Guard) serveUnproven(k *keyedRequest, isUnproven func() bool, passOn http.Handler, serve layerFunc) {
	if !g.startWork() {
		k.sendError(unavailableError("shutting-down", "The server is shutting down", nil))
		return
	}
	defer g.endWork()
	w, r := k.w.ResponseWriter, k.r
	switch earlier, err := k.reserveMarker(); {
	case errors.Is(err, errBypassMarker):
		passOn.ServeHTTP(w, r)
	case err != nil:
		k.sendError(err)
	case earlier != "":
		serve(w, r, passOn, earlier == markPassedOn)
	case k.claim.Audit == markGuarded:
		k.chain.atEnd(func(end *chainEnd) {
			if end != nil && end.isRefusal() {
				k.releaseMarker()
			}
		})
		serve(w, r, passOn, false)
	default:
		passOn.ServeHTTP(w, k.watchUnproven(isUnproven, serve))
	}
}

// layerFunc runs the guard with next as its handler. For mayHaveRun, see requestState.mayHaveRunUnguarded.
type layerFunc func(w http.ResponseWriter, r *http.Request, next http.Handler, mayHaveRun bool)

var errBypassMarker = errors.New("the store has failed, and Config.OnStoreError lets the request run")

// reserveMarker waits while another request holds the marker. earlier is the mark that an earlier request
// has left. If it is empty, this request holds the marker.
func (k *keyedRequest) reserveMarker() (earlier string, err error) {
	for {
		// The caller may be a stranger, so markers get only a part of the store's time.
		turn, ok := takeTurn(k.r.Context(), k.g.callers.markerLane)
		if !ok {
			return "", unavailableError("client-disconnected", "The request was not executed", nil)
		}
		reservation, err := k.tryReserve()
		turn.leaveRefused()
		switch holder := reservation.Existing; {
		case err != nil && k.g.cfg.OnStoreError == StoreErrorBypass && !k.wasHeld:
			return "", errBypassMarker
		case err != nil:
			return "", k.handleStoreError(err)
		case reservation.TakenOver: // the store has ignored NoTakeover, and has lost the earlier mark
			k.writeMarker(func(ctx context.Context) error { return k.g.store.Renew(ctx, k.claim.Key, k.claim.Token, 0) })
			return markPassedOn, nil
		case holder == nil:
			return "", nil
		case holder.Final(), holder.Audit == markGuarded:
			return markGuarded, nil
		case holder.LeaseExpired:
			return markPassedOn, nil
		}
		if k.wasHeld = true; !time.Now().Before(k.waitDeadline()) || !k.waitUntil(time.Now().Add(jitter(maxPollDelay)), nil) {
			return "", unavailableError("in-progress", "The first request with this key is still in progress", nil)
		}
	}
}

// watchUnproven returns the request to pass on. It keeps the marker until the request reaches the guard or ends.
func (k *keyedRequest) watchUnproven(isUnproven func() bool, serve layerFunc) *http.Request {
	sent, passed, route := k.r.Clone(k.r.Context()), k.r.WithContext(k.r.Context()), routeIDOf(k.r, k.state.op)
	body := &limitedCopy{free: maxCopiedRequest}
	var rest io.Reader = http.NoBody
	if passed.Body != nil && passed.Body != http.NoBody {
		rest = io.TeeReader(passed.Body, body)
		passed.Body = io.NopCloser(rest)
	}
	l := k.renewLeaseInBackground(k.claim.Lease)
	release := sync.OnceFunc(func() {
		l.stop()
		k.releaseMarker()
	})
	k.chain.onReach = func() {
		k.g.provenRoutes.add(route)
		release()
	}
	k.chain.holdUnguardedSuccess()
	k.chain.atEnd(func(end *chainEnd) {
		defer l.stop()
		switch {
		case !isUnproven(), end != nil && end.isRefusal():
			release()
		case end != nil && isSuccess(end.response.status) && end.err == nil:
			if _, err := io.Copy(io.Discard, io.LimitReader(rest, maxCopiedRequest+1)); err == nil && body.free >= 0 {
				sent.Body = io.NopCloser(bytes.NewReader(body.data))
				if k.storeUnguarded(sent, end.response, serve) {
					return
				}
			}
			fallthrough
		default:
			l.stop()
			k.expireMarker(end)
		}
	})
	return passed
}

// storeUnguarded stores a success that has not passed the guard. It runs the guard with a handler that only repeats the response.
func (k *keyedRequest) storeUnguarded(r *http.Request, success *attempt, serve layerFunc) (isStored bool) {
	k.noteAccepted()
	unsent := &attempt{header: http.Header{}}
	serve(unsent, r, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { success.copyTo(w) }), false)
	outcome := store.Outcome{Status: http.StatusNoContent, Kind: store.KindOmitted}
	return isSuccess(unsent.status) && k.writeMarker(func(ctx context.Context) error {
		return k.g.store.Finalize(ctx, k.claim.Key, k.claim.Token, outcome, k.claim.Retain)
	})
}

// isRefusal reports whether the response shows that the handler has changed nothing.
func (end *chainEnd) isRefusal() bool {
	a := end.response
	return isClientError(a.status) && !isTimeout(a.status) || isRedirect(a.status) || a.asksForRetry() || isPage(a.status, a.header)
}

// expireMarker lets a retry continue as after a lost attempt, as soon as the handler has probably ended.
func (k *keyedRequest) expireMarker(end *chainEnd) {
	var mayRunFor time.Duration
	if elapsed := time.Since(k.startedAt); end == nil || end.response.isFromTimeoutMiddleware(elapsed) {
		mayRunFor = k.g.overrunAfter(elapsed)
	}
	k.writeMarker(func(ctx context.Context) error { return k.g.store.Renew(ctx, k.claim.Key, k.claim.Token, mayRunFor) })
}

func (k *keyedRequest) releaseMarker() {
	k.writeMarker(func(ctx context.Context) error { return k.g.store.Release(ctx, k.claim.Key, k.claim.Token) })
}

// writeMarker only logs an error. The lease of the marker then expires, which is the safe state.
func (k *keyedRequest) writeMarker(write func(context.Context) error) (ok bool) {
	ctx, cancel := k.detachedContext(storeTimeout)
	defer cancel()
	err := write(ctx)
	if err != nil {
		k.log().Warn("cannot update the marker of a key", slog.Any("cause", err))
	}
	return err == nil
}
