// Package sequence sends random operations on a few names, and compares the catalog with a model after each of them.
//
// The model shares no code with our servers. It contains only facts that each correct server must keep, and takes the
// IDs that a server may choose from its responses. A failed sequence is shortened before it is reported.
package sequence

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	sequencesPerCase = 3
	stepsPerSequence = 30
	maxDraws         = 40 * stepsPerSequence // most random steps do not fit the state
)

// profile is a case: it selects the actions and names of its sequences.
type profile struct {
	id, title, source string
	// actions contains names of the map actions. A repeated name is chosen more often. The case needs the first one.
	actions           string
	namespaces, names int
	nestedColumns     bool
}

const restSpec = "rest-catalog-open-api.yaml, "

var profiles = []profile{
	{
		id: "names", title: "renames, drops and staged tables", source: restSpec + "operation renameTable", namespaces: 1, names: 3,
		actions: "create-table create-table create-view rename rename rename drop purge register stage commit-staged commit-staged " +
			"set-property append commit-missing",
	},
	{
		id: "namespaces", title: "changes of namespaces and moves", source: restSpec + "operation dropNamespace", namespaces: 3, names: 2,
		actions: "create-table create-view move move move drop drop purge create-namespace create-namespace drop-namespace " +
			"set-namespace-property remove-namespace-property set-property",
	},
	{
		id: "snapshots", title: "changes of branches, tags and statistics", source: restSpec + "schema TableMetadata", namespaces: 1, names: 1,
		actions: "append append create-table append-to-branch append-and-expire stale-append tag remove-ref remove-ref rollback expire expire " +
			"set-statistics set-statistics set-statistics remove-statistics set-partition-statistics set-partition-statistics " +
			"remove-partition-statistics set-property add-column",
	},
	{
		id: "schemas", title: "changes of nested columns and partitions", source: "Iceberg table spec, Schema Evolution", namespaces: 1, names: 2,
		actions: "add-column add-column create-table rename-column drop-column earlier-schema partition sort append rename", nestedColumns: true,
	},
	{
		id: "transactions", title: "transactions", source: restSpec + "operation commitTransaction", namespaces: 1, names: 3,
		actions: "transaction transaction transaction double-change double-change failing-transaction create-table create-table " +
			"rename drop append tag set-statistics remove-property",
	},
	{
		id: "views", title: "changes of views", source: restSpec + "operation replaceView", namespaces: 1, names: 2,
		actions: "create-view create-view replace-view replace-view earlier-version set-property remove-property rename drop",
	},
}

// Descriptions describes the cases.
func Descriptions() (all []runner.Description) {
	for _, p := range profiles {
		all = append(all, runner.Description{
			Operation: runner.ServerWide, Server: true, ID: "sequence-" + p.id, Level: runner.Should, Source: p.source,
			Title: "after random " + p.title + ", all reads match a model",
		})
	}
	return all
}

// Cases returns the cases for one server.
func Cases() (cases []runner.Case) {
	for i, d := range Descriptions() {
		cases = append(cases, runner.Case{Operation: d.Operation, ID: d.ID, Level: d.Level, Run: func(s *runner.Session) error {
			return newSearch(s, i).run(s.Client, s.Client, sequencesPerCase)
		}})
	}
	return cases
}

// CheckNodes runs a sequence of each profile. Each sequence sends its steps to another node, and its reads to the next one.
func CheckNodes(s *runner.Session, nodes []*rest.Client) error {
	var minor error
	var calls []rest.Call
	for i := range max(len(profiles), len(nodes)) {
		err := newSearch(s, i).run(nodes[i%len(nodes)], nodes[(i+1)%len(nodes)], 1)
		switch result := runner.NewResult(runner.Should, err); {
		case result.Status == runner.Pass, result.Status == runner.Skipped && i > 0:
		case result.Level == runner.Quality:
			minor, calls = err, s.Calls
		default:
			return err
		}
	}
	s.Calls = calls
	return minor
}

// search runs the sequences of one profile.
type search struct {
	profile
	parent         *runner.Session
	writer, reader *rest.Client
	random         *rand.Rand
	number, runs   int
	// works contains the features that the server has accepted at least once, and refusals the others.
	works    map[string]bool
	refusals map[string]rest.Response
}

// newSearch returns a search with the profiles in turn for growing numbers.
func newSearch(session *runner.Session, number int) *search {
	return &search{
		profile: profiles[number%len(profiles)], number: number, parent: session, random: rand.New(rand.NewPCG(session.Options.Seed, uint64(number))),
		works: map[string]bool{}, refusals: map[string]rest.Response{},
	}
}

// run runs sequences until one violates the spec, and returns the outcome of the case.
func (s *search) run(writer, reader *rest.Client, sequences int) error {
	if err := s.parent.RequireAdvertised("createNamespace", "loadNamespaceMetadata", "createTable", "loadTable"); err != nil {
		return err
	}
	var minor *execution
	for range sequences {
		// Behind a balancer, each new pair of connections is a chance to reach two nodes.
		s.writer, s.reader = writer.WithOwnConnections(), reader.WithOwnConnections()
		defer s.writer.Transport.CloseIdleConnections()
		defer s.reader.Transport.CloseIdleConnections()
		switch e := s.execute(s.randomSteps()); {
		case e.err != nil:
			s.parent.Calls = e.calls
			return e.err
		case e.problem == nil:
		case e.problem.level != runner.Quality:
			return s.report(e.problem)
		case minor == nil:
			minor = e
		}
	}
	if minor != nil {
		return s.report(minor.problem)
	}
	return s.describeRefusals()
}

func (s *search) report(p *problem) error {
	p = s.shrink(p)
	s.parent.Calls = p.calls
	var steps []string
	for _, step := range p.steps {
		steps = append(steps, step.text)
	}
	return p.harm.Failf("%s. Steps (seed %d): %s", p.text, s.parent.Options.Seed, strings.Join(steps, "; ")).At(p.level).With(p.symptom)
}

// describeRefusals returns the outcome of a case without a problem. Sequences of refused steps prove nothing.
func (s *search) describeRefusals() error {
	maps.DeleteFunc(s.refusals, func(feature string, _ rest.Response) bool { return s.works[feature] })
	if got, refused := s.refusals["create-table"]; refused {
		return fmt.Errorf("the case needs createTable, which fails: %v", got)
	}
	if main := strings.Fields(s.actions)[0]; !s.works[main] {
		return runner.Skipf("the case needs the step %s, which the server lacks or refuses", main)
	}
	if len(s.refusals) > 0 {
		return runner.Passf("the server refuses these steps: %s", strings.Join(slices.Sorted(maps.Keys(s.refusals)), ", "))
	}
	return nil
}

// step is a random operation. Its request depends on the state of the model, so it stays valid if earlier steps are removed.
type step struct {
	action         string
	object, target name
	id             int    // unique in the sequence; it is a part of new values
	choice         int    // selects among the branches, columns and so on
	text           string // for the report, after the step was sent
}

func (s *search) randomSteps() []step {
	choices := strings.Fields(s.actions)
	randomName := func() name { return name{s.random.IntN(s.namespaces), objectNames[s.random.IntN(s.names)]} }
	steps := make([]step, maxDraws)
	for i := range steps {
		steps[i] = step{action: choices[s.random.IntN(len(choices))], object: randomName(), target: randomName(), id: i + 1, choice: s.random.IntN(1 << 30)}
	}
	return steps
}

// pick returns the option that the step selects. There must be at least one option.
func pick[T any](s step, options ...T) T { return options[s.choice%len(options)] }
