package transactions_test

import (
	"math/rand/v2"
	"slices"
)

const maxDepth = 3

// generator draws handlers from a subset of the steps. Each handler gets its own subset, because
// otherwise nearly all of them would fail early or fall under a known limit.
type generator struct {
	*rand.Rand
	kinds []kind
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// generate returns a handler whose steps apply to the target.
func generate(r *rand.Rand, on target) handler {
	g := generator{Rand: r, kinds: []kind{write}}
	for _, k := range []kind{failingWrite, read, rowsLoop, transaction, group, background} {
		if on.supports(k) && r.IntN(2) == 0 {
			g.kinds = append(g.kinds, k)
		}
	}
	h := handler{steps: g.steps(1+r.IntN(3), 0), keyless: r.IntN(4) == 0}
	if on.supportsHooks() && r.IntN(4) == 0 {
		h.hook = pick(r, afterQuery, beforeQuery, afterInsert)
	}
	return h
}

func (g generator) steps(n, depth int) (steps []step) {
	for range n {
		steps = append(steps, g.step(depth))
	}
	return steps
}

func (g generator) step(depth int) step {
	s := step{kind: pick(g.Rand, g.kinds...), onError: pick(g.Rand, returned, mapped, handled, ignored)}
	isTooDeep := depth >= maxDepth && s.kind >= rowsLoop
	if isTooDeep || depth > 0 && s.kind == background {
		s.kind = write
	}
	switch s.kind {
	case rowsLoop:
		s.body = g.steps(g.IntN(2), max(depth+1, maxDepth-1))
	case transaction:
		s.beginTx = g.IntN(3) == 0
		s.rollsBack = g.IntN(3) == 0
		s.body = g.steps(1+g.IntN(2), depth+1)
	case group:
		s.withContext = g.IntN(3) == 0
		s.body = []step{g.step(depth + 1), {kind: sequence, body: g.steps(1+g.IntN(2), depth+1)}}
	case background:
		s.onError = returned
		s.awaitsStart = g.IntN(3) > 0
		s.body = []step{{kind: pick(g.Rand, write, write, write, failingWrite), call: pick(g.Rand, viaSQL, viaBuilder)}}
		if g.IntN(4) == 0 {
			s.body = g.steps(1, maxDepth-1)
		}
	default:
		s.call = pick(g.Rand, viaSQL, viaSQL, viaBuilder, viaBuilder, viaQueryRow)
	}
	return s
}

// shrink simplifies a handler for as long as it still fails. It works on the handler's structure,
// and unlike rapid's shrinker it tolerates a failure that depends on the schedule.
func shrink(h handler, fails func(handler) bool) handler {
	candidates := []handler{{steps: h.steps, hook: h.hook}, {steps: h.steps, keyless: h.keyless}}
	for _, steps := range simplerSteps(h.steps) {
		candidates = append(candidates, handler{steps: steps, hook: h.hook, keyless: h.keyless})
	}
	for _, candidate := range candidates {
		if candidate.String() != h.String() && fails(candidate) {
			return shrink(candidate, fails)
		}
	}
	return h
}

// simplerSteps returns the lists in which one step is removed, unwrapped or simplified.
func simplerSteps(steps []step) (lists [][]step) {
	for i, s := range steps {
		replace := func(with ...step) { lists = append(lists, slices.Concat(steps[:i], with, steps[i+1:])) }
		replace()
		if len(s.body) > 0 {
			replace(s.body...)
		}
		for _, body := range simplerSteps(s.body) {
			simpler := s
			simpler.body = body
			replace(simpler)
		}
		replace(step{kind: s.kind, onError: s.onError, body: s.body})
		s.onError = returned
		replace(s)
	}
	return lists
}
