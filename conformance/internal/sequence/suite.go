// Package sequence is a model-based test: it runs random operations on a few names, and compares
// the catalog with a model after each one. Start with profiles and [Cases] in suite.go; actions.go
// defines the operations, and check.go the comparison.
//
// The model shares no code with our servers. It holds only facts that every correct server must
// preserve, and takes server-assigned IDs from the responses. A failing sequence is shrunk before
// it is reported.
//
// After each step, the objects are read over a separate connection. A case runs one sequence per
// table format version, falling back to the server's default if a version is rejected. The default
// seed is fixed, so a given server always gets the same steps. An error for a valid step fails the
// case, with the exceptions listed in checkRejection. A violation found by package invariant fails
// only the case for that rule, and the sequence continues.
package sequence

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// formats lists the table format version for each of a case's sequences. The version that every
// server supports comes first, so that later sequences know which features the server has.
var formats = []int{2, 1, 3}

// profile defines a case by the actions and names that its sequences use.
type profile struct {
	id, title, source string
	// actions holds semicolon-separated decks of keys from the actions map. See playProfile.
	actions string
	// needs is the action without which the case proves nothing.
	needs             string
	namespaces, names int
	nestedColumns     bool
	// decoyKind is the kind of the decoy created alongside each sequence. If it is empty, each
	// sequence gets its decoys from one of suffixPairs instead.
	decoyKind rest.Kind
}

const restSpec = "rest-catalog-open-api.yaml, "

var profiles = []profile{
	{
		id: "names", title: "renames, drops and staged tables", source: restSpec + "operation renameTable",
		needs: "create-table", namespaces: 1, names: 3, decoyKind: rest.Tables,
		actions: "create-table create-table create-table create-table! create-view create-view! rename rename rename rename rename! drop drop " +
			"purge register register! stage stage commit-staged commit-staged! set-property append commit-missing!; " +
			"drop; rename; create-table create-table create-table",
	},
	{
		id: "namespaces", title: "namespace changes and cross-namespace renames", source: restSpec + "operation dropNamespace",
		needs: "create-table", namespaces: 3, names: 2, decoyKind: rest.Tables,
		actions: "create-table create-table create-table! create-view move move move move! drop drop purge create-namespace create-namespace " +
			"create-namespace! drop-namespace drop-namespace! set-namespace-property remove-namespace-property set-property",
	},
	{
		id: "snapshots", title: "changes to branches, tags and statistics", source: restSpec + "schema TableMetadata",
		needs: "append", namespaces: 1, names: 1, decoyKind: rest.Tables,
		actions: "create-table; append append append append-to-branch append-to-branch append-and-expire stale-append! stale-append! tag tag " +
			"remove-ref remove-ref rollback expire expire set-statistics set-statistics replace-statistics remove-statistics " +
			"set-partition-statistics set-partition-statistics replace-partition-statistics remove-partition-statistics set-property add-column; " +
			"upgrade; append tag",
	},
	{
		id: "schemas", title: "changes to nested columns and partition specs", source: "Iceberg table spec, Schema Evolution",
		needs: "add-column", namespaces: 1, names: 1, nestedColumns: true, decoyKind: rest.Tables,
		actions: "create-table; add-column add-column add-column add-column rename-column drop-column earlier-schema repeat-schema remove-schema " +
			"partition partition partition earlier-spec repeat-spec remove-spec sort sort earlier-order append; upgrade; add-column partition",
	},
	{
		id: "transactions", title: "transactions", source: restSpec + "operation commitTransaction",
		needs: "transaction", namespaces: 1, names: 3, decoyKind: rest.Tables,
		actions: "create-table create-table append; transaction transaction transaction transaction double-change double-change " +
			"failing-transaction! failing-transaction! create-table rename drop append tag set-statistics remove-property",
	},
	{
		id: "views", title: "view changes", source: restSpec + "operation replaceView",
		needs: "create-view", namespaces: 1, names: 2, decoyKind: rest.Views,
		actions: "create-view; replace-view replace-with-used-id replace-with-high-id replace-query add-version earlier-version earlier-version " +
			"set-property remove-property rename; limit-versions; replace-view earlier-version replace-query; create-view drop",
	},
	{
		id: "logs", title: "commits, rollbacks and upgrades of a staged table", source: "Iceberg table spec, Table Metadata Fields",
		needs: "append", namespaces: 1, names: 1, decoyKind: rest.Tables,
		actions: "stage; commit-staged; create-table; append append append append-twice late-append add-snapshot append-to-branch " +
			"rollback rollback rollback-and-append set-property; expire expire append-and-expire limit-log; append rollback; " +
			"upgrade; append rollback; upgrade; append expire",
	},
	{
		id: "similar-names", title: "changes to similarly named objects", source: restSpec + "operation dropNamespace",
		needs: "create-table", namespaces: 1, names: 2,
		actions: "set-property set-namespace-property; rename; rename",
	},
}

// Log passes an invariant violation to the case that reports it. The implementation calls shorten
// if it needs a minimal example.
type Log func(v invariant.Violation, shorten func() (text string, calls []rest.Call))

// Cases returns the sequence cases for one server. They skip steps that need a missing operation,
// which another case reports.
func Cases(log Log, missingOperations func(*runner.Session) []string) (cases []runner.Case) {
	for i, p := range profiles {
		d := runner.Description{
			Operation: runner.ServerWide, Server: true, ID: "sequence-" + p.id, Level: runner.Should, Source: p.source,
			Title: "reads return the expected state after a random sequence of " + p.title,
		}
		cases = append(cases, runner.Case{Description: d, Run: func(s *runner.Session) error {
			return newSearch(s, i, missingOperations(s)).run(s.Client, s.Client, max(len(formats), len(p.suffixPairs())), log)
		}})
	}
	return cases
}

func (p profile) suffixPairs() []similarSuffixes {
	if p.decoyKind != "" {
		return nil
	}
	return suffixPairs
}

// CheckNodes runs a sequence for each profile, rotating through the nodes. Each sequence writes to
// one node and reads from the next.
func CheckNodes(s *runner.Session, nodes []*rest.Client) error {
	var minor error
	var calls []rest.Call
	for i := range max(len(profiles), len(nodes)) {
		err := newSearch(s, i, nil).run(nodes[i%len(nodes)], nodes[(i+1)%len(nodes)], 1, nil)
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

// variant distinguishes the sequences of one profile.
type variant struct {
	format  int              // for new tables; 0 lets the server choose
	similar *similarSuffixes // optional
}

// search runs the sequences of one profile.
type search struct {
	profile
	parent         *runner.Session
	writer, reader *rest.Client
	random         *rand.Rand
	number, runs   int
	// works holds the features that the server has accepted at least once, and rejections holds the
	// others.
	works      map[string]bool
	rejections map[string]rest.Response
	hasSent    map[string]bool // by action
	missing    []string        // the operations for which the server has no handler

	variant // of the current sequence
	// advancesTime holds the actions that were seen to set a new timestamp after a pause.
	advancesTime map[string]bool
	// skipsPauses is true while shrinking, because a pause has already confirmed the bug.
	skipsPauses bool
}

// newSearch returns a search for the profile with the given number, wrapping around.
func newSearch(session *runner.Session, number int, missing []string) *search {
	return &search{
		profile: profiles[number%len(profiles)], number: number, parent: session, random: rand.New(rand.NewPCG(session.Options.Seed, uint64(number))),
		works: map[string]bool{}, rejections: map[string]rest.Response{}, advancesTime: map[string]bool{}, hasSent: map[string]bool{}, missing: missing,
	}
}

// run runs the sequences and returns the case's outcome. If log is nil, invariant violations fail
// this case directly.
func (s *search) run(writer, reader *rest.Client, sequences int, log Log) error {
	if err := s.parent.RequireAdvertised("createNamespace", "loadNamespaceMetadata", "createTable", "loadTable"); err != nil {
		return err
	}
	var problems, violations []*problem
	var inconclusive *execution
	var unfinished []string
	for i := range sequences {
		if s.format = formats[i%len(formats)]; s.suffixPairs() != nil {
			s.format, s.similar = 0, &suffixPairs[i]
		}
		// Behind a load balancer, each new pair of connections is another chance to reach two
		// different nodes.
		s.writer, s.reader = writer.WithOwnConnections(), reader.WithOwnConnections()
		defer s.writer.Transport.CloseIdleConnections()
		defer s.reader.Transport.CloseIdleConnections()
		e := s.execute((*execution).playProfile)
		if e.err != nil {
			inconclusive, unfinished = e, s.sequenceNames(i, sequences)
			break
		}
		if !e.ended && !slices.ContainsFunc(violations, func(p *problem) bool { return p.isStaleTime }) {
			violations = append(violations, s.confirmStaleTime(e.suspects)...)
		}
		if violations = append(violations, e.violations...); e.problem != nil {
			problems = append(problems, e.problem)
		}
	}
	if log == nil {
		problems, violations = append(problems, violations...), nil
	}
	maps.DeleteFunc(s.rejections, func(feature string, _ rest.Response) bool { return s.works[feature] })
	rejected := slices.Sorted(maps.Keys(s.rejections))
	slices.SortStableFunc(problems, func(a, b *problem) int { return cmp.Or(b.level.Rank()-a.level.Rank(), b.harm.Rank()-a.harm.Rank()) })
	outcome := s.describeRejections(rejected)
	if inconclusive != nil && (problems == nil || problems[0].level == runner.Quality) {
		s.parent.Calls, outcome = inconclusive.calls, inconclusive.err
	} else if problems != nil {
		outcome = s.report(problems, rejected, unfinished)
	}
	for _, p := range violations {
		log(p.violation, func() (string, []rest.Call) {
			p = s.shrink(p)
			return "server/sequence-" + s.id + " found that " + p.describe(s.parent.Options.Seed), rest.CallsUntil(p.calls, p.wrong)
		})
	}
	return outcome
}

// sequenceNames returns the names of the sequences in the range [first, end).
func (s *search) sequenceNames(first, end int) (names []string) {
	for i := first; i < end; i++ {
		if s.suffixPairs() != nil {
			names = append(names, fmt.Sprint("sequence ", i+1))
		} else {
			names = append(names, fmt.Sprint("format ", formats[i%len(formats)]))
		}
	}
	return names
}

// report returns the outcome for the first problem, with the symptoms of all problems at the same
// level. It lists as untested the steps that the problems prevented and the sequences that an
// inconclusive one left unfinished.
func (s *search) report(problems []*problem, untested, unfinished []string) error {
	for action := range strings.FieldsSeq(s.actions) {
		if action = strings.Trim(action, "!;"); !s.hasSent[action] {
			untested = append(untested, action)
		}
	}
	p := s.shrink(problems[0])
	s.parent.Calls = p.calls
	finding := p.describe(s.parent.Options.Seed)
	if unfinished != nil {
		finding += " (an inconclusive step left these untested: " + strings.Join(unfinished, ", ") + ")"
	}
	outcome := p.harm.Failf("%s", finding).About(p.wrong).At(p.level).Except(slices.Concat(untested, unfinished)...)
	outcome = outcome.WithFacts(p.facts).Wantf("%s", p.wanted)
	if p.wrong.Status >= http.StatusBadRequest {
		outcome = outcome.Wantf("a success")
	}
	for _, other := range problems {
		if other.level == p.level {
			outcome = outcome.With(other.symptom)
		}
	}
	return outcome
}

// describeRejections returns the outcome of a case that found no problem. The case doesn't pass if
// its essential steps were rejected, since it then proved nothing.
func (s *search) describeRejections(steps []string) error {
	if got, rejected := s.rejections["create-table"]; rejected {
		return runner.PrerequisiteFailed("createTable", got)
	}
	if !s.works[s.needs] {
		return runner.Skipf("needs the step %q, which the server rejected or does not support", actionLabels[s.needs])
	}
	if len(steps) > 0 {
		return runner.Passf("not tested because the server rejected the request: %s", strings.Join(rest.Map(steps, featureLabel), ", ")).Except(steps...)
	}
	return runner.Passf("").Except()
}
