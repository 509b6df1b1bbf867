package sequence

import (
	"slices"
	"strings"
)

const (
	// minSteps is the length up to which a sequence repeats actions from a large deck. Some bugs
	// show up only on repetition.
	minSteps = 24
	// maxFillers limits the extra steps spent on making a large deck's remaining actions
	// applicable.
	maxFillers   = 14
	maxSmallDeck = 10
	// draws is how many random names and choices are tried for an action.
	draws = 12
)

// step is a random operation. Its request is built from the model's current state, so it stays
// valid when shrinking removes earlier steps.
type step struct {
	action         string
	object, target name
	id             int    // unique within the sequence; used to make new values
	choice         int    // selects among the branches, columns and so on
	isPaused       bool   // pause first, so that the server's clock advances
	text           string // for the report; set once the step is sent
}

// pick returns the option that the step selects. There must be at least one option.
func pick[T any](s step, options ...T) T { return options[s.choice%len(options)] }

// playProfile runs a new sequence. The profile's actions form decks, which are played in order.
// Actions are drawn from a deck without replacement, so that every seed covers them all.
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

// playDeck runs each action once, as soon as it applies. Only large decks repeat actions.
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

// playAction looks for an applicable step with the given action, runs it, and reports whether it
// found one. A "!" suffix asks for a step that conflicts with the catalog's state.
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
