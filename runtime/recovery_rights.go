package runtime

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file checks the rights for an operation that Iceberg's spec does not have. It needs no rule: it reads the
// nearest GET up the path of the request, such as loadTable for POST /tables/{table}/rollback.

// readRights returns the read that shows the caller's rights. loaded is the result of the rule's load, or the zero
// value. If readsObject is false, the server has no such GET or its object is missing, and the result is that of probe.
func (r reader) readRights(loaded reading, hasData bool) (found reading, readsObject bool) {
	if found = loaded; !found.showsRights() {
		found = r.readNearest(hasData)
	}
	if found.showsRights() {
		return found, true
	}
	return r.probe(), false
}

// showsRights reports whether a read decides about the caller, so that no other read may replace it.
func (r reading) showsRights() bool {
	return isOneOf(r.result, verdict.ReadDenied, verdict.ReadFailed) || r.isUnverified || isSuccess(r.status) && !r.isLoginPage()
}

// readNearest sends the GET operations up the path, until it finds one that the server implements.
func (r reader) readNearest(hasData bool) (found reading) {
	p := r.state.position
	isCatalog := p.entry != nil
	// Other servers get a read only to protect data. It skips their middlewares, which have just accepted the retry.
	if !isCatalog && (!hasData || p.inner == nil || p.inner.Server == nil || r.hasLeftChain || hasSignature(r.r)) {
		return reading{}
	}
	for _, path := range r.readablePathsUp(cmp.Or(p.entry, p.inner).Request, isCatalog) {
		if isCatalog {
			found = r.read(path)
		} else {
			found = r.readStatus(path)
		}
		if found.showsRights() || found.result == verdict.ReadMissing || !isCatalog && found.status == http.StatusNotFound {
			return found
		}
	}
	return reading{}
}

// readStatus sends a read only to the guard's own position. It discards the body, which may be a large file.
func (r reader) readStatus(path string) reading {
	p := r.state.position
	target := targetAt(p.inner)
	target.server = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.inner.Server.ServeHTTP(statusWriter{w}, r) })
	return r.readAt(target, &entry.Read{Layer: int(p.layer)}, forState, path, 0)
}

// statusWriter passes on the status and the headers of a response, but not its body.
type statusWriter struct{ http.ResponseWriter }

func (w statusWriter) Write(p []byte) (int, error) {
	_, err := w.ResponseWriter.Write(nil)
	return len(p), err
}

// Flush implements http.Flusher, without which Echo panics if a handler flushes.
func (statusWriter) Flush() {}

// hasSignature reports whether a request may be signed, in one of the many ways of other APIs. A read would then be refused.
func hasSignature(r *http.Request) bool {
	for name := range r.Header {
		if strings.Contains(name, "Signature") || strings.Contains(name, "Hmac") {
			return true
		}
	}
	return isSigned(r)
}

// readablePathsUp returns the escaped paths of the GET operations up the path of a request, the nearest first. They
// start after the prefix. In other APIs than a catalog's, it leaves out lists: many let a client add an object, but not list all.
func (r reader) readablePathsUp(received *http.Request, isCatalog bool) (paths []string) {
	own := r.state.standard.Path
	_, segments, ok := r.state.splitPath(received.URL)
	if !ok {
		return nil
	}
	parameters, _ := parametersIn(strings.Split(own, "/")[1:], segments)
	var values []string
	for _, parameter := range parameters {
		values = append(values, parameter.raw)
	}
	// A team may serve Iceberg's loads with its own code, and give the guard only its additions.
	base, operations := strings.TrimSuffix(r.state.op.Path, own), slices.Concat(r.g.served.list(), icebergTable)
	for _, template := range iceberg.PathsUp(own) {
		isRead := func(op *Operation) bool {
			return op.Method == http.MethodGet && iceberg.IsSamePath(op.Path, base+template)
		}
		if (isCatalog || strings.HasSuffix(template, "}")) && slices.ContainsFunc(operations, isRead) {
			paths = append(paths, iceberg.Fill(template, values))
		}
	}
	return paths
}
