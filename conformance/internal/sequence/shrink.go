package sequence

import (
	"cmp"
	"iter"
	"slices"
)

// maxShrinkSteps limits the number of steps sent while shrinking one sequence.
const maxShrinkSteps = 600

// shrink reproduces p with a sequence from which no step can be removed, or with the shortest one
// found within maxShrinkSteps.
func (s *search) shrink(p *problem) *problem {
	budget := maxShrinkSteps
	s.variant, s.skipsPauses = p.variant, true
	for size := max(1, len(p.steps)/2); size > 0; {
		before := p
		for steps := range shorterSequences(p.steps, size) {
			e := s.replay(steps)
			if budget -= 1 + len(e.sent); e.err != nil || budget < 0 {
				return p
			}
			found := slices.Concat(e.violations, []*problem{e.problem})
			if i := slices.IndexFunc(found, p.resembles); i >= 0 {
				p = found[i]
				break
			}
		}
		if p == before {
			size /= 2
		}
	}
	return p
}

// simplerActions maps actions to simpler replacements, which may make other steps removable.
var simplerActions = map[string]string{
	"append-to-branch": "append", "append-twice": "append", "late-append": "append", "rollback-and-append": "append",
	"append-and-expire": "append", "commit-staged": "create-table", "register": "create-table",
}

// shorterSequences yields copies of steps with size consecutive steps removed or one step
// simplified. The last step, which triggers the problem, is always kept.
func shorterSequences(steps []step, size int) iter.Seq[[]step] {
	return func(yield func([]step) bool) {
		stride := size
		if size == 2 {
			stride = 1 // often a step can be removed only together with the step that undoes it
		}
		for i := len(steps) - 1 - size; i >= 0; i -= stride {
			before, after := steps[:i], steps[i+size:]
			if !yield(slices.Concat(before, after)) {
				return
			}
			if s := steps[i]; size == 1 && simplerActions[s.action] != "" {
				if s.action = simplerActions[s.action]; !yield(slices.Concat(before, []step{s}, after)) {
					return
				}
			}
			// Without a rename, the later steps need the old name.
			if s := steps[i]; size == 1 && (s.action == "rename" || s.action == "move") && !yield(slices.Concat(before, swapNames(after, s.object, s.target))) {
				return
			}
		}
	}
}

func swapNames(steps []step, a, b name) []step {
	other, swapped := map[name]name{a: b, b: a}, slices.Clone(steps)
	for i, s := range steps {
		swapped[i].object, swapped[i].target = cmp.Or(other[s.object], s.object), cmp.Or(other[s.target], s.target)
	}
	return swapped
}
