package verdict

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"testing"
)

// These tests enumerate every consistent combination of facts. They assert guarantees 2, 4 and 5 of
// docs/library/guarantees.md#guarantees purely in terms of facts and actions, so they don't depend
// on the order or names of the rules.

// chooser enumerates combinations. A test builds one combination by calling pick, and because each
// choice may depend on earlier ones, the test also defines which combinations are consistent.
type chooser struct {
	chosen, sizes []int
	depth         int
}

func pick[T any](c *chooser, values ...T) T {
	if c.depth == len(c.chosen) {
		c.chosen, c.sizes = append(c.chosen, 0), append(c.sizes, len(values))
	}
	c.depth++
	return values[c.chosen[c.depth-1]]
}

func (c *chooser) either() bool { return pick(c, false, true) }

// next advances to the next combination, and returns false after the last.
func (c *chooser) next() bool {
	for last := c.depth - 1; last >= 0; last-- {
		if c.chosen[last]++; c.chosen[last] < c.sizes[last] {
			c.chosen, c.sizes, c.depth = c.chosen[:last+1], c.sizes[:last+1], 0
			return true
		}
	}
	return false
}

func isOneOf[T comparable](value T, values ...T) bool { return slices.Contains(values, value) }

// once returns a lazy fact that fails the test if it is evaluated twice, which would cost a second
// read.
func once[T any](t *testing.T, value T) func() T {
	isUsed := false
	return func() T {
		if isUsed {
			t.Fatal("an expensive fact was evaluated twice, want at most once")
		}
		isUsed = true
		return value
	}
}

// invariant is a promise that must hold in every situation S.
type invariant[S any] struct {
	promise string
	// isBroken reports whether a verdict breaks the promise.
	isBroken func(S, Verdict) bool
	// exceptions maps the reason of each accepted violation to the situations in which it is
	// allowed. Every entry must be needed.
	exceptions map[string]func(S) bool
}

// checkAll checks the decision for every situation that build can return. Each of rules must be
// reached.
func checkAll[S any](t *testing.T, build func(*chooser) S, decide func(S) Verdict, rules []string, invariants []invariant[S]) {
	t.Helper()
	reached, needed, broken, count := map[string]bool{}, map[string]bool{}, map[string]bool{}, 0
	for c, more := new(chooser), true; more; more = c.next() {
		s := build(c)
		v := decide(s)
		reached[v.Reason] = true
		count++
		if isOneOf(v.Action, StateUnknown, TryLater, Refuse, NotReplayable) && v.Message == "" {
			t.Fatalf("rule %s returned an error without a message", v.Reason)
		}
		for _, i := range invariants {
			if !i.isBroken(s, v) {
				continue
			}
			reasons := i.excuses(s)
			if len(reasons) == 1 {
				needed[reasons[0]] = true
			}
			if len(reasons) == 0 && !broken[i.promise+v.Reason] {
				broken[i.promise+v.Reason] = true
				t.Errorf("rule %s breaks the promise %q, for example with %+v", v.Reason, i.promise, s)
			}
		}
	}
	for _, rule := range rules {
		if !reached[rule] {
			t.Errorf("no combination reaches rule %s", rule)
		}
	}
	for _, i := range invariants {
		for reason := range i.exceptions {
			if !needed[reason] {
				t.Errorf("no combination needs the exception %q", reason)
			}
		}
	}
	t.Logf("%d combinations reach %d rules", count, len(reached))
}

func (i invariant[S]) excuses(s S) (reasons []string) {
	for reason, covers := range i.exceptions {
		if covers(s) {
			reasons = append(reasons, reason)
		}
	}
	return reasons
}

var ruleName = regexp.MustCompile(`^"([a-z]+(?:-[a-z]+)*)"$`)

// rulesIn returns the rule names used in the given functions of a source file.
func rulesIn(t *testing.T, file string, functions ...string) (names []string) {
	t.Helper()
	source, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(source, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.GenDecl:
			return false
		case *ast.FuncDecl:
			return slices.Contains(functions, node.Name.Name)
		case *ast.BasicLit:
			if match := ruleName.FindStringSubmatch(node.Value); match != nil {
				names = append(names, match[1])
			}
		}
		return true
	})
	if len(names) == 0 {
		t.Fatalf("%s has no rules in %v", file, functions)
	}
	return names
}

var (
	// After a rejection, clients conclude that the request was not applied and delete its files.
	rejections  = []int{307, 400, 401, 403, 404, 409, 419, 429, 501}
	serverFails = []int{500, 502, 503}
	allReads    = []Read{ReadUnsupported, ReadFound, ReadMissing, ReadDenied, ReadFailed}
)
