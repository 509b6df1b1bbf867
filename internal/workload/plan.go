// Package workload generates mutations for concurrent catalog clients. A [Plan] produces each
// client's steps, and [Requests] turns them into HTTP requests. The catalog server's chaos test
// verifies their effects in the database, and "conform cluster" verifies them through the API.
package workload

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Step is one mutation in a client's plan.
type Step struct {
	Client, Number int
	Operation      string
	// Object is a namespace or namespace.name. To is its new name in a rename.
	Object, To string
	// Tables lists the shared tables that a transaction commits to.
	Tables []string
	// Staged is true if the step commits a staged table creation.
	Staged bool
	// Blind is true for a commit to a shared table with no requirements. Only its idempotency key
	// keeps it from being applied twice.
	Blind bool
	// Certain is true if no other client uses the object. The server may then reject the step only
	// after an earlier step had an unknown outcome.
	Certain bool
}

// Creates reports whether the step creates its object.
func (s Step) Creates() bool { return s.Staged || strings.HasPrefix(s.Operation, "create") }

// Drops reports whether the step drops its object.
func (s Step) Drops() bool { return strings.HasPrefix(s.Operation, "drop") }

// DropsFullNamespace reports whether the step drops a namespace that is not empty.
func (s Step) DropsFullNamespace() bool { return s.Operation == "dropNamespace" && !s.Certain }

// Names of shared objects.
const (
	Common       = "common"
	SharedTables = 10
)

// SharedTable returns the name of the ith table that all clients commit to.
func SharedTable(i int) string { return fmt.Sprintf("%s.shared_%d", Common, i) }

// Plan generates a client's steps from a seed. The outcomes of the steps don't affect the plan.
type Plan struct {
	client     int
	number     int
	random     *rand.Rand
	namespaces []string
	tables     []string
	views      []string
}

// NewPlan returns the plan of a client.
func NewPlan(seed uint64, client int) *Plan {
	return &Plan{client: client, random: rand.New(rand.NewPCG(seed, uint64(client)))}
}

// maxObjects is the maximum number of namespaces, of tables and of views that a client keeps.
const maxObjects = 4

// Next returns the next step.
func (p *Plan) Next() Step {
	p.number++
	s := Step{Client: p.client, Number: p.number, Certain: true}
	switch choice := p.random.IntN(100); {
	case choice < 12:
		p.planNamespace(&s)
	case choice < 42:
		p.planTable(&s)
	case choice < 62:
		p.planView(&s)
	case choice < 72:
		p.competeForName(&s)
	case choice < 90:
		s.Operation, s.Object, s.Certain = "updateTable", SharedTable(p.random.IntN(SharedTables)), false
		s.Blind = p.random.IntN(4) == 0
	default:
		s.Operation, s.Certain = "commitTransaction", false
		for _, i := range p.random.Perm(SharedTables)[:2+p.random.IntN(2)] {
			s.Tables = append(s.Tables, SharedTable(i))
		}
	}
	return s
}

// newName returns a unique name.
func (p *Plan) newName(kind string) string { return fmt.Sprintf("%s_%d_%d", kind, p.client, p.number) }

func (p *Plan) planNamespace(s *Step) {
	switch choice := p.random.IntN(4); {
	case len(p.namespaces) == 0 || choice == 0 && len(p.namespaces) < maxObjects:
		s.Operation, s.Object = "createNamespace", p.newName("ns")
		p.namespaces = append(p.namespaces, s.Object)
	case choice == 1:
		s.Operation, s.Object = "dropNamespace", pick(p.random, p.namespaces)
		if p.containsObjects(s.Object) {
			s.Certain = false // will be rejected as not empty
			return
		}
		p.namespaces = without(p.namespaces, s.Object)
	default:
		s.Operation, s.Object = "updateProperties", pick(p.random, p.namespaces)
	}
}

func (p *Plan) containsObjects(namespace string) bool {
	return slices.ContainsFunc(append(slices.Clone(p.tables), p.views...), func(name string) bool {
		return strings.HasPrefix(name, namespace+".")
	})
}

func (p *Plan) planTable(s *Step) {
	p.planTableOrView(s, &p.tables, "table", "createTable", "updateTable", "renameTable", "dropTable")
	if s.Operation == "createTable" && p.random.IntN(3) == 0 {
		s.Operation, s.Staged = "updateTable", true
	}
}

func (p *Plan) planView(s *Step) {
	p.planTableOrView(s, &p.views, "view", "createView", "replaceView", "renameView", "dropView")
}

// planTableOrView plans a mutation of one of the client's own tables or views.
func (p *Plan) planTableOrView(s *Step, entries *[]string, kind, create, change, rename, drop string) {
	switch choice := p.random.IntN(10); {
	case len(*entries) == 0 || choice < 3 && len(*entries) < maxObjects:
		s.Operation, s.Object = create, p.anyNamespace()+"."+p.newName(kind)
		*entries = append(*entries, s.Object)
	case choice < 3 || choice == 9:
		s.Operation, s.Object = drop, pick(p.random, *entries)
		*entries = without(*entries, s.Object)
	case choice < 5:
		s.Operation, s.Object, s.To = rename, pick(p.random, *entries), p.anyNamespace()+"."+p.newName(kind)
		*entries = append(without(*entries, s.Object), s.To)
	default:
		s.Operation, s.Object = change, pick(p.random, *entries)
	}
}

// anyNamespace returns one of the client's namespaces or the shared one.
func (p *Plan) anyNamespace() string {
	return pick(p.random, append([]string{Common}, p.namespaces...))
}

// competeForName plans to create an object that other clients also create, or to drop a nonexistent
// table.
func (p *Plan) competeForName(s *Step) {
	s.Certain = false
	switch p.random.IntN(3) {
	case 0:
		s.Operation, s.Object = "createNamespace", fmt.Sprintf("wanted_%d", p.number/4)
	case 1:
		s.Operation, s.Object = "createTable", fmt.Sprintf("%s.wanted_%d", Common, p.number/4)
	default:
		s.Operation, s.Object = "dropTable", Common+"."+p.newName("nothing")
	}
}

func pick(random *rand.Rand, from []string) string { return from[random.IntN(len(from))] }

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}
