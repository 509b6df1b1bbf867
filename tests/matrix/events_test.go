package matrix

import (
	"cmp"
	"time"
)

// event is something that happens right after the fault, before any retry or check.
type event struct {
	name          string
	happen        func(*world)
	isOtherWriter bool                  // another writer changes the catalog
	only          func(*operation) bool // optional
	// onNetwork means that the event affects only reads over the network, which just the client and
	// the proxy send.
	onNetwork bool
	// prepare runs before the client's first request. It and onlyFault are optional.
	prepare   func(*world)
	onlyFault func(*fault) bool
}

func (e *event) fits(op *operation, f *fault) bool {
	return (e.only == nil || e.only(op)) && (e.onlyFault == nil || e.onlyFault(f))
}

func addsFile(op *operation) bool { return op.addsFile }

var (
	noEvent = &event{name: "nothing", happen: func(*world) {}}
	// strangerRetries resends the client's request at the end, first without a token and then with
	// an unauthorized one.
	strangerRetries = &event{name: "stranger-retries", happen: func(*world) {}}
)

var events = append([]*event{
	noEvent,
	strangerRetries,
	{name: "token-expires", happen: func(w *world) { w.isExpired = true }},
	{name: "right-revoked", happen: func(w *world) { w.isRevoked = true }},
	{name: "read-fails", happen: func(w *world) { w.failingReads = 1 }},
	{name: "reads-fail", only: addsFile, happen: func(w *world) { w.readsFailUntil = time.Now().Add(time.Hour) }},
	{name: "read-is-silent", onNetwork: true, happen: func(w *world) { w.silentReads = 1 }},
	{name: "rival-commits", isOtherWriter: true, happen: commitConcurrently},
	{name: "snapshots-expire", isOtherWriter: true, only: addsFile, happen: func(w *world) {
		for range 3 { // so that no sequence number or parent reveals the client's snapshot
			commitConcurrently(w)
		}
		if o := w.objects[subject]; o != nil {
			o.snapshots = o.snapshots[len(o.snapshots)-1:]
		}
	}},
	{name: "name-reused", isOtherWriter: true, happen: reuseName},
	{name: "renamed", isOtherWriter: true, happen: moveAway},
}, readEvents...)

func reuseName(w *world) {
	moveAway(w)
	w.objects[subject] = w.newObject(w.op.route.kind)
}

func commitConcurrently(w *world) {
	o := cmp.Or(w.objects[subject], w.objects[destination])
	if o == nil {
		return
	}
	o.properties["owner"] = "rival"
	switch o.kind {
	case tables:
		o.appendFile()
	case views:
		o.versions, o.times = append(o.versions, []byte(viewVersion(len(o.versions)+1, "SELECT 2"))), append(o.times, now())
	}
}

// moveAway frees the names that the operation uses. A table keeps its files under its new name.
// Namespaces can't be renamed, so for them this amounts to a drop.
func moveAway(w *world) {
	for _, name := range []string{subject, destination} {
		if o := w.objects[name]; o != nil {
			w.objects["moved-"+name] = o
			delete(w.objects, name)
		}
	}
}
