package runtime

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file checks the rights for an operation that Iceberg's spec does not have. It needs no rule: it reads the
// nearest GET up the path of the request, such as loadTable for POST /tables/{table}/rollback.

// readRights returns the read that shows the caller's rights. loaded is the result of the rule's load, or the zero
// value. If readsObject is false, the server has no such GET or its object is missing, and the result is that of probe.
func (r reader) readRights(loaded reading, hasData bool) (found reading, readsObject bool) {
	found = loaded
	if !found.showsRights() {
		found = r.readNearest(hasData)
	}
	if found.showsRights() {
		return found, true
	}
	return r.probe(), false
}

// showsRights reports whether a read decides about the caller, so that no other read may replace it.
func (r reading) showsRights() bool {
	isDenied := r.result == verdict.ReadDenied || r.isUnverified
	return isDenied || r.leavesRightUnknown() || httpmsg.IsSuccess(r.status)
}

// isInvalidRead reports whether InvalidReads has the read of an escaped path below the prefix.
func (op *Operation) isInvalidRead(path string) bool {
	return slices.ContainsFunc(op.InvalidReads, func(template string) bool {
		_, own := iceberg.SplitBase(template)
		_, matches := pathmatch.Match(strings.Split(own, "/"), path)
		return matches && strings.Count(own, "/") == strings.Count(path, "/")
	})
}

// readNearest sends the GET operations up the path, until it finds one that the server implements.
func (r reader) readNearest(hasData bool) (found reading) {
	p := r.state.position
	isCatalog := p.entry != nil
	point := cmp.Or(p.entry, p.statusEntry)
	if point == nil {
		return reading{}
	}
	if !isCatalog && !hasData { // other servers get a read only to protect data
		return reading{}
	}

	for _, path := range r.readablePathsUp(point.Request, isCatalog) {
		if isCatalog {
			found = r.read(path)
		} else {
			found = r.readVia(p.inner, point, forStatus, path)
		}
		if found.showsRights() || found.result == verdict.ReadMissing {
			return found
		}
	}
	return reading{}
}

// readStatus is readAlong for an API that is no catalog. Its 404 may be the handler's, so only the nearest target gets the read.
func (r reader) readStatus(inner, point *entry.Point, path string, givesUp bool) reading {
	p := r.state.position
	for target := range r.targetsOf(inner, point) {
		mark := &entry.Read{EndsAtStatus: true, Layer: int(p.layer)}
		mark.HasReachedGuard.Store(inner != nil && p.isInnerDirect)
		found := r.readAt(target, mark, forStatus, path, givesUp)
		switch {
		case httpmsg.IsUnauthenticated(found.status) && r.isOnlyReadUnauthenticated(found, mark):
			return reading{isStopped: !mark.HasReachedGuard.Load()}
		case found.status == http.StatusGone, found.status == http.StatusNotFound && r.r.Method == http.MethodDelete:
			found.result = verdict.ReadMissing
		case found.status == http.StatusNotFound: // many APIs hide an object from a caller without the right to it
			found.result = verdict.ReadDenied
		}
		return found
	}
	return reading{}
}

// isOnlyReadUnauthenticated reports whether a read has got a 401 that the caller's own request would not get. A signature is
// valid only for its request. An authentication that has just accepted the retry may have removed its token, or used it up.
func (r reader) isOnlyReadUnauthenticated(found reading, mark *entry.Read) bool {
	if identity.MayBeSigned(r.r) || r.isStoppedBeforeGuard(found, mark) {
		return true
	}
	if r.g.callers.hasReusableTokens.Load() {
		return false
	}
	hasPassedAuthentication := Principal(r.r.Context()) != "" || len(identity.Credentials(r.r)) == 0
	return hasPassedAuthentication && !mark.HasReachedGuard.Load() && !r.state.position.isBeforeAuthentication()
}

// statusWriter reports the status and the headers of a read at once. It discards the body, which may be a large file or an endless stream.
type statusWriter struct {
	status int
	header http.Header
	ctx    context.Context
	report func(reading)
}

func (w *statusWriter) Header() http.Header { return w.header }

func (w *statusWriter) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		w.report((&attempt{status: status, header: w.header.Clone()}).toReading(entry.ReadOf(w.ctx)))
	}
}

func (w *statusWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	w.WriteHeader(http.StatusOK)
	return len(p), nil
}

// Flush implements http.Flusher, without which Echo panics if a handler flushes.
func (w *statusWriter) Flush() { w.WriteHeader(http.StatusOK) }

// readablePathsUp returns the escaped paths of the GET operations up the path of a request, the nearest first. They
// start after the prefix. For other APIs, see iceberg.ObjectsUp.
func (r reader) readablePathsUp(received *http.Request, isCatalog bool) (paths []string) {
	own := r.state.standard.Path
	_, segments, ok := pathmatch.SplitBefore(r.state.standard.Path, received.URL)
	if !ok {
		return nil
	}
	parameters, _ := pathmatch.ParametersIn(strings.Split(own, "/")[1:], segments)
	var values []string
	for _, parameter := range parameters {
		values = append(values, parameter.Raw)
	}
	// A team may serve Iceberg's loads with its own code, and give the guard only its additions.
	base := strings.TrimSuffix(r.state.op.Path, own)
	operations := slices.Concat(r.g.served.list(), icebergTable)
	templates := iceberg.PathsUp(own)
	if !isCatalog {
		templates = iceberg.ObjectsUp(r.state.op.Method, own)
	}
	for _, template := range templates {
		isRead := func(op *Operation) bool {
			return op.Method == http.MethodGet && iceberg.IsSamePath(op.Path, base+template)
		}
		if slices.ContainsFunc(operations, isRead) {
			paths = append(paths, iceberg.Fill(template, values))
		}
	}
	return paths
}
