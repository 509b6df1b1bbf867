package transactions_test

import (
	"fmt"
	"slices"
	"strings"
)

// handler is a generated request handler.
type handler struct {
	steps   []step
	hook    hookKind
	keyless bool
}

// step is a statement, or a block of steps. Zero values are the simplest variants.
type step struct {
	kind    kind
	call    call
	onError policy
	body    []step

	beginTx     bool // a transaction uses BeginTx instead of RunInTx
	rollsBack   bool // a transaction rolls back even if its body succeeds
	withContext bool // a group cancels its goroutines after an error
	awaitsStart bool // the handler continues only once the background statement has been issued
}

type kind int

const (
	write        kind = iota // inserts a row with a fresh ID
	failingWrite             // inserts a duplicate
	read
	rowsLoop    // runs its body for each row of an open result
	transaction // runs its body in a nested transaction
	group       // runs each step of its body in a goroutine of an errgroup
	sequence    // gives a goroutine of a group several steps
	background  // runs its body in a goroutine that may outlive the handler
)

// call is the API that sends a statement.
type call int

const (
	viaSQL      call = iota // ExecContext, or a raw query that is scanned at once
	viaBuilder              // bun's query builder, or a pgx batch
	viaQueryRow             // the rows stay open until Scan
)

// policy is what the handler does with a step's error.
type policy int

const (
	returned policy = iota
	mapped          // a duplicate becomes 409, and other errors are returned
	handled         // a duplicate is accepted, and other errors are returned
	ignored
)

// hookKind is the bun hook that writes an audit row to the database that bun passes to it.
type hookKind string

const (
	noHook      hookKind = ""
	afterQuery  hookKind = "AfterQuery"
	beforeQuery hookKind = "BeforeQuery"
	afterInsert hookKind = "AfterInsert"
)

// count returns the number of matching steps at any depth.
func count(steps []step, matches func(step) bool) (n int) {
	for _, s := range steps {
		if matches(s) {
			n++
		}
		n += count(s.body, matches)
	}
	return n
}

func contains(steps []step, matches func(step) bool) bool { return count(steps, matches) > 0 }

func is(kinds ...kind) func(step) bool {
	return func(s step) bool { return slices.Contains(kinds, s.kind) }
}

func (h handler) isConcurrent() bool { return contains(h.steps, is(group, background)) }

// overlaps reports whether a matching step can run concurrently with a step outside of it.
func overlaps(steps []step, matches func(step) bool) bool {
	if i := slices.IndexFunc(steps, is(background)); i >= 0 && contains(steps[i:], matches) {
		return true
	}
	return contains(steps, func(s step) bool { return s.kind == group && contains(s.body, matches) })
}

// String returns the handler as Go-like pseudocode.
func (h handler) String() string {
	var text strings.Builder
	if h.hook != noHook {
		fmt.Fprintf(&text, "// The %s hook writes an audit row.\n", h.hook)
	}
	if h.keyless {
		text.WriteString("// The request has no key.\n")
	}
	text.WriteString("func handle() {\n")
	printSteps(&text, h.steps, "\t")
	return text.String() + "}"
}

func printSteps(text *strings.Builder, steps []step, indent string) {
	for _, s := range steps {
		text.WriteString(indent + s.title())
		if s.kind >= rowsLoop {
			text.WriteString(" {\n")
			printSteps(text, s.body, indent+"\t")
			if s.rollsBack {
				text.WriteString(indent + "\trollBack()\n")
			}
			text.WriteString(indent + "}")
		}
		text.WriteString([]string{
			returned: "\n",
			mapped:   " // maps a duplicate to 409\n",
			handled:  " // accepts a duplicate\n",
			ignored:  " // ignores any error\n",
		}[s.onError])
	}
}

func (s step) title() string {
	switch {
	case s.beginTx:
		return "BeginTx"
	case s.withContext:
		return "errgroup.WithContext"
	case s.awaitsStart:
		return "go, and wait until it has started"
	}
	arguments := []string{viaSQL: "()", viaBuilder: "(builder)", viaQueryRow: "(QueryRow)"}[s.call]
	return []string{
		write:        "insertFreshRow" + arguments,
		failingWrite: "insertDuplicate" + arguments,
		read:         "read" + arguments,
		rowsLoop:     "for rows.Next()",
		transaction:  "RunInTx",
		group:        "errgroup",
		sequence:     "func()",
		background:   "go",
	}[s.kind]
}
