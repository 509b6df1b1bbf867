package sequence

import (
	"slices"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
)

// clockPause is long enough for a clock with one-second resolution to advance.
const clockPause = 1100 * time.Millisecond

// history holds what is needed to check an entry's next response against its previous one.
type history struct {
	body     []byte
	document *invariant.Document // nil if the next response cannot be compared with the last one
	request  []byte              // the commit accepted since then, or nil
}

// checkHistory checks the invariants of a load response and of the change since the previous one.
func (e *execution) checkHistory(h *history, body []byte, label string) {
	change := invariant.Change{Before: h.document, After: invariant.Parse(body), Request: h.request}
	*h = history{body: body, document: change.After}
	e.noteViolations(label, slices.Concat(invariant.Check(change.After), invariant.CheckChange(change)), false)
	last := e.sent[len(e.sent)-1]
	if stale := invariant.CheckClock(change); last.isPaused {
		e.noteViolations(label, stale, true)
	} else if len(stale) > 0 {
		e.suspects = append(e.suspects, slices.Clone(e.sent))
	}
}

func (e *execution) noteViolations(label string, violations []invariant.Violation, isStaleTime bool) {
	for _, v := range violations {
		if p := e.newProblem(v.Level, v.Harm(), v.Symptom, "in "+label+", "+v.String()); !e.hasEnded() && !slices.ContainsFunc(e.violations, p.resembles) {
			p.violation, p.isStaleTime, p.facts.Pointer = v, isStaleTime, v.Pointer
			e.violations = append(e.violations, p)
		}
	}
}

// confirmStaleTime replays each sequence whose last step left a stale timestamp, this time pausing
// before that step. A correct server repeats a timestamp only when it commits twice within one
// clock tick. It returns nil if the pause fixed every sequence.
func (s *search) confirmStaleTime(suspects [][]step) []*problem {
	for _, steps := range suspects {
		last := &steps[len(steps)-1]
		if s.advancesTime[last.action] {
			continue
		}
		last.isPaused = true
		e := s.replay(steps)
		if stale := slices.DeleteFunc(e.violations, func(p *problem) bool { return !p.isStaleTime }); e.err == nil && len(stale) > 0 {
			return stale
		}
		s.advancesTime[last.action] = true
	}
	return nil
}
