package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	checkTimeout = 30 * time.Second // per object
	shownEvents  = 12
	// anyMark is a wildcard for when the mark is unknown: after a rename, or for a namespace on a
	// server that doesn't store properties.
	anyMark = "*"
)

// state is the state of a namespace, table or view. Every mutation writes a unique mark, so a read
// shows which one it observed.
type state struct {
	exists   bool
	mark     string
	snapshot int64
}

type kind int

const (
	opNone kind = iota // a rejected request or a late retry, kept only for the report
	opRead
	opCreate
	opMark
	opAppend
	opDrop
)

// effect is what a request does to one object.
type effect struct {
	path string
	kind kind
	// state is the state that the request reads or writes. base is the snapshot that an append
	// requires to be current.
	state state
	base  int64
}

func withoutChange(effects []effect) []effect {
	effects = slices.Clone(effects)
	for i := range effects {
		effects[i].kind = opNone
	}
	return effects
}

// apply reports whether the effect is possible in state s, and returns the resulting state.
func (e effect) apply(s state) (bool, state) {
	switch e.kind {
	case opRead:
		matches := s.mark == e.state.mark || s.mark == anyMark || e.state.mark == anyMark
		return matches && s.exists == e.state.exists && s.snapshot == e.state.snapshot, e.state
	case opCreate:
		return !s.exists, e.state
	case opMark:
		return s.exists, state{true, e.state.mark, s.snapshot}
	case opAppend:
		return s.exists && s.snapshot == e.base, e.state
	case opDrop:
		return true, state{} // a redundant drop that succeeds is harmless
	default:
		return true, s
	}
}

// event is an effect that happened at some point between start and end. If its outcome is unknown,
// end is never: it may happen at any later time, or not at all.
type event struct {
	effect
	start, end int64
	calls      []rest.Call
}

const never = math.MaxInt64

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, input, _ any) (bool, any) {
		e, _ := input.(event)
		s, _ := before.(state)
		if possible, after := e.apply(s); possible {
			return true, after
		}
		return e.end == never, s
	},
}

// history records the events of each object, keyed by path.
type history struct {
	started time.Time
	mu      sync.Mutex
	events  map[string][]event
}

func (h *history) now() int64 { return int64(time.Since(h.started)) }

// add records the effects of a request that has just finished.
func (h *history) add(effects []effect, start int64, isKnown bool, calls ...rest.Call) {
	end := int64(never)
	if isKnown {
		end = h.now()
	}
	for i, c := range calls {
		calls[i].Options.Note = strings.TrimSpace(c.Options.Note + " on " + c.Options.Via.URL)
		if c.Response.OK() {
			// Drop the body to save memory.
			calls[i].Response = rest.Response{Status: c.Response.Status}
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range effects {
		h.events[e.path] = append(h.events[e.path], event{e, start, end, calls})
	}
}

// check verifies that each object's history is linearizable. If one is not, it returns a failure
// and the requests that led up to it.
func (h *history) check(ctx context.Context) (calls []rest.Call, err error) {
	for _, path := range slices.Sorted(maps.Keys(h.events)) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		switch events := h.events[path]; checkUntil(events, never) {
		case porcupine.Illegal:
			return explain(events)
		case porcupine.Unknown:
			err = runner.Transientf("too many requests for %s had an unknown outcome to check their history within %v", path, checkTimeout)
		case porcupine.Ok:
		}
	}
	return nil, err
}

// checkUntil checks the history as it stood at the given time.
func checkUntil(events []event, now int64) porcupine.CheckResult {
	seen := map[string]bool{}
	for _, e := range events {
		seen[e.state.mark] = seen[e.state.mark] || e.kind == opRead
	}
	var operations []porcupine.Operation
	for _, e := range events {
		if e.end > now {
			e.end = never
		}
		// Each pending event can double the search space, so skip those that can't explain any
		// response.
		irrelevant := e.kind == opNone || e.end == never && (e.kind == opRead || e.kind == opMark && !seen[e.state.mark])
		if e.start <= now && !irrelevant {
			operations = append(operations, porcupine.Operation{Input: e, Call: e.start, Return: e.end})
		}
	}
	return porcupine.CheckOperationsTimeout(model, operations, checkTimeout)
}

// explain finds and describes the first response that makes the history non-linearizable.
func explain(events []event) (calls []rest.Call, err error) {
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.end, b.end) })
	i := sort.Search(len(events)-1, func(i int) bool { return checkUntil(events, events[i].end) == porcupine.Illegal })
	last := "none"
	for j, e := range events[:i+1] {
		if j == 0 || j > i-shownEvents {
			calls = append(calls, e.calls...)
		}
		if j < i && e.kind != opRead && e.kind != opNone {
			last = e.calls[0].Request.Operation().ID + " " + e.state.mark
		}
	}
	e := events[i]
	call := e.calls[len(e.calls)-1]
	text := fmt.Sprintf("%s %s succeeded, although it conflicted with an earlier change", call.Request.Operation().ID, e.state.mark)
	if e.kind == opRead {
		text = "a read returned 404"
		if e.state.exists {
			text = fmt.Sprintf("a read returned the state written by request %q, at snapshot %d", e.state.mark, e.state.snapshot)
		}
	}
	return calls, runner.LostData.Failf("no serial order of the requests for %s explains their responses: on %s, %s. The last acknowledged change was %s. "+
		"A change was lost, applied twice or applied despite a 4xx, or a read was stale", e.path, call.Options.Via.URL, text, last).
		About(call.Response).Wantf("a response consistent with the earlier ones").WithFacts(runner.Facts{Topic: "history"})
}
