package sequence

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// readKey identifies a read.
type readKey struct{ method, path, query string }

func keyOf(q rest.Request) readKey { return readKey{q.Method, q.Path, q.Query} }

// prefetch sends a check's reads concurrently if the server is remote. The check then consumes the
// responses from e.prefetched in its usual order, so it finds the same problem as it would on a
// local server.
func (e *execution) prefetch(last step, isFull bool) {
	if e.session.Width() == 1 || e.hasEnded() {
		return
	}
	reads := e.objectReads(last, isFull)
	if isFull {
		reads = append(reads, e.namespaceReads()...)
	}
	reads = slices.DeleteFunc(reads, func(q rest.Request) bool { return !e.supports(q) })
	responses := make([]rest.Response, len(reads))
	e.session.Each(len(reads), func(i int) { responses[i] = e.session.Send(reads[i], rest.SendOptions{Via: e.reader}) })

	e.prefetched = map[readKey]rest.Response{}
	for i, q := range reads {
		e.prefetched[keyOf(q)] = responses[i]
	}
}

func (e *execution) objectReads(last step, isFull bool) (reads []rest.Request) {
	for _, r := range e.watched {
		path := e.path(r.name, r.kind)
		isInUse := e.exists(r) && !e.isDecoy(r.name)
		if isFull || isInUse {
			reads = append(reads, e.withETag(rest.Get(path)))
		}
		head := rest.Request{Method: http.MethodHead, Path: path}
		if isFull && r.name == last.object && e.reader.Advertises(head.Operation()) {
			reads = append(reads, head)
		}
	}
	return reads
}

func (e *execution) namespaceReads() (reads []rest.Request) {
	for n := range namespaceSuffixes {
		if e.ignored[n] {
			continue
		}
		reads = append(reads, rest.Get(rest.NamespacePath(e.namespace(n))))
		if e.properties[n] == nil {
			continue
		}
		for _, l := range e.listsOf(n) {
			reads = append(reads, l.request)
		}
	}
	return reads
}
