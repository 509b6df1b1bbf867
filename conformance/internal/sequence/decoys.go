package sequence

import (
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// A decoy is an object whose name resembles one that the sequence uses. Random steps never touch
// it, but it is part of the model, so it must stay unchanged and appear only in its own list.

// similarSuffixes is a pair of name suffixes that a buggy server confuses. The sequence's names use
// own, and the decoys use other.
type similarSuffixes struct{ own, other string }

var suffixPairs = []similarSuffixes{
	{"_n", "xn"}, // SQL's single-character wildcard
	{"%n", "xyn"},
	{"n", "N"},
	{"n", "n2"},
	{"n", "n" + rest.Dot + "child"}, // one level containing a dot, versus two levels
}

// decoyTable is the decoy for sequences that don't use suffixPairs. Each of objectNames is a prefix
// of it, or matches its start as a LIKE pattern.
const decoyTable = "tx12"

func (e *execution) isDecoy(n name) bool {
	return n.namespace >= decoyNamespace || n.name == decoyTable || e.similar != nil && n.name != "" && n.name[1:] == e.otherName()
}

func (e *execution) otherName() string { return strings.ReplaceAll(e.similar.other, rest.Dot, ".") }

// script runs a fixed step, unless it doesn't apply or would conflict.
func (e *execution) script(action string, n name) {
	s := step{action: action, object: n, id: len(e.sent) + 1}
	if c := e.prepare(s); c != nil && c.conflict == "" {
		e.runStep(s)
	}
}

// createDecoys creates each decoy after the name that it resembles, so that a server that treats
// the two as one name can reject the decoy.
func (e *execution) createDecoys() {
	if e.similar == nil {
		if e.namespaces == 1 { // the other sequences drop their first namespace
			e.script("create-"+string(e.decoyKind), name{0, decoyTable})
		}
		return
	}
	for _, n := range []int{childNamespace, decoyNamespace, decoyChild} {
		e.script("create-namespace", name{namespace: n})
	}
	kinds := []rest.Kind{rest.Tables, rest.Views}
	for _, k := range kinds {
		e.script("create-"+string(k), name{decoyNamespace, string(k[0]) + e.similar.own})
	}
	// The decoys' contents must not block these drops. They come early because, later on, a dropped
	// table would excuse a rejection.
	e.script("drop-namespace", name{namespace: childNamespace})
	e.script("drop-namespace", name{namespace: 0})
	e.script("create-namespace", name{namespace: 0})
	for _, k := range kinds {
		own := name{0, string(k[0]) + e.similar.own}
		if e.script("create-"+string(k), own); e.entries[own] != nil {
			e.script("create-"+string(k), name{0, string(k[0]) + e.otherName()})
		}
	}
}

// dropNonDecoys drops the sequence's own objects. The decoys must survive.
func (e *execution) dropNonDecoys() {
	if e.similar == nil {
		return
	}
	for _, r := range e.watched {
		if !e.isDecoy(r.name) {
			e.script("drop", r.name)
		}
	}
}
