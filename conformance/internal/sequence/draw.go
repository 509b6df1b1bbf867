package sequence

import (
	"slices"
	"strings"
)

const (
	// minSteps is the length up to which a sequence repeats the actions of a large deck. Some faults need a repetition.
	minSteps = 24
	// maxFillers limits the further steps that may make the last actions of a large deck fit.
	maxFillers   = 14
	maxSmallDeck = 10
	// draws is the number of random names and choices with which an action is tried.
	draws = 12
)

// step is a random operation. Its request depends on the state of the model, so it stays valid if earlier steps are removed.
type step struct {
	action         string
	object, target name
	id             int    // unique in the sequence; it is a part of new values
	choice         int    // selects among the branches, columns and so on
	isPaused       bool   // a pause precedes the step, so the server's clock must have advanced
	text           string // for the report, after the step was sent
}

// pick returns the option that the step selects. There must be at least one option.
func pick[T any](s step, options ...T) T { return options[s.choice%len(options)] }

// playProfile sends a new sequence. It draws the actions without replacement, so that each seed covers them all.
func (e *execution) playProfile() {
	e.createDecoys()
	for deck := range strings.SplitSeq(e.actions, ";") {
		cards, before := strings.Fields(deck), len(e.sent)
		if e.playDeck(cards); cards[0] == "upgrade" && len(e.sent) == before {
			break // the remaining decks are for an upgraded table
		}
	}
	e.dropNonDecoys()
}

// playDeck sends each action once, as soon as it fits the model. Only a large deck repeats actions.
func (e *execution) playDeck(cards []string) {
	pending, fillers := e.shuffled(cards), 0
	if len(cards) > maxSmallDeck {
		fillers = maxFillers
	}
	for !e.hasEnded() && (len(pending) > 0 || fillers > 0 && len(e.sent) < minSteps) {
		if i := slices.IndexFunc(pending, e.playAction); i >= 0 {
			pending = slices.Delete(pending, i, i+1)
		} else if fillers--; fillers < 0 || !slices.ContainsFunc(e.shuffled(cards), e.playAction) {
			return
		}
	}
}

func (e *execution) shuffled(cards []string) []string {
	cards = slices.Clone(cards)
	e.random.Shuffle(len(cards), func(i, j int) { cards[i], cards[j] = cards[j], cards[i] })
	return cards
}

// playAction sends a step with the action, and reports whether it has found one that fits. The suffix "!" asks for a step
// that conflicts with the state of the catalog.
func (e *execution) playAction(card string) bool {
	action, wantsConflict := strings.CutSuffix(card, "!")
	for range draws {
		s := step{action: action, object: e.randomName(), target: e.randomName(), id: len(e.sent) + 1, choice: e.random.IntN(1 << 30)}
		if c := e.prepare(s); c != nil && (c.conflict != "") == wantsConflict {
			e.runStep(s)
			return true
		}
	}
	return false
}

func (e *execution) randomName() name {
	names := objectNames
	if e.similar != nil {
		names = []string{"t" + e.similar.own, "u"}
	}
	return name{e.random.IntN(e.namespaces), names[e.random.IntN(e.names)]}
}
