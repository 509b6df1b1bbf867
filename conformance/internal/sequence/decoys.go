package sequence

import (
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// A decoy is an object whose name resembles a name of the sequence. It is a part of the model, so it must stay as it is,
// and appear only in its own list. No random step names it.

// similarSuffixes contains two endings of names that a faulty server confuses. The names of the sequence have the first.
type similarSuffixes struct{ own, other string }

var suffixPairs = []similarSuffixes{
	{"_n", "xn"}, // a wildcard of SQL for one character
	{"%n", "xyn"},
	{"n", "N"},
	{"n", "n2"},
	{"n", "n" + rest.Dot + "child"}, // one level, against the two levels of the nested namespace
}

// decoyTable is beside the tables of all other sequences. The objectNames are its prefixes, or match them as patterns.
const decoyTable = "tx12"

func (e *execution) isDecoy(n name) bool {
	return n.namespace >= decoyNamespace || n.name == decoyTable || e.similar != nil && n.name != "" && n.name[1:] == e.otherName()
}

func (e *execution) otherName() string { return strings.ReplaceAll(e.similar.other, rest.Dot, ".") }

// script sends a step that is not random, if it fits the model.
func (e *execution) script(action string, n name) {
	s := step{action: action, object: n, id: len(e.sent) + 1}
	if c := e.prepare(s); c != nil && c.conflict == "" {
		e.runStep(s)
	}
}

// createDecoys creates each decoy after the name that it resembles. A server that takes both for one name can then refuse it.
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
	// The content of the decoys must not prevent these drops. Later, a dropped table could excuse a refusal.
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

// dropNonDecoys drops the objects of the sequence. Their decoys must stay.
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
