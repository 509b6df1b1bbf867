// Package sequence sends random operations on a few names, and compares the catalog with a model after each of them.
//
// The model shares no code with our servers. It contains only facts that each correct server must keep, and takes the
// IDs that a server may choose from its responses. A failed sequence is shortened before it is reported.
//
// Another connection reads the objects after each step. A case has a sequence for each table format, and continues in the
// default format if the server refuses one. The default seed is fixed, so the same server gets the same steps. A valid step
// that gets an error fails the case, with the exceptions in judgeRefusal. A broken rule of package invariant fails only
// the case for that rule, and the sequence goes on.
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

// formats contains the format version of the tables in each sequence of a case. The format that all servers have comes
// first, so the later sequences know the features of the server.
var formats = []int{2, 1, 3}

// profile is a case: it selects the actions and names of its sequences.
type profile struct {
	id, title, source string
	// actions contains decks of names from the map actions, with semicolons between the decks. See playProfile.
	actions string
	// needs is the action without which the case proves nothing.
	needs             string
	namespaces, names int
	nestedColumns     bool
	// decoyKind is the kind of the decoy beside each sequence. Without it, each sequence has the decoys of a resemblance.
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

// Log takes a broken invariant for the case that reports it. If it needs an example, it calls shorten.
type Log func(v invariant.Violation, shorten func() (text string, calls []rest.Call))

// Cases returns the cases for one server. They send no steps for its missing operations, which another case reports.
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

// CheckNodes runs a sequence of each profile. Each sequence sends its steps to another node, and its reads to the next one.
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
	format  int              // of new tables; 0 leaves the choice to the server
	similar *similarSuffixes // optional
}

// search runs the sequences of one profile.
type search struct {
	profile
	parent         *runner.Session
	writer, reader *rest.Client
	random         *rand.Rand
	number, runs   int
	// works contains the features that the server has accepted at least once, and refusals the others.
	works      map[string]bool
	rejections map[string]rest.Response
	hasSent    map[string]bool // by action
	missing    []string        // the operations for which the server has no handler

	variant // of the current sequence
	// advancesTime contains the actions that have set a new time after a pause.
	advancesTime map[string]bool
	// skipsPauses is true for shortened sequences, because a pause has already proved their fault.
	skipsPauses bool
}

// newSearch returns a search with the profiles in turn for growing numbers.
func newSearch(session *runner.Session, number int, missing []string) *search {
	return &search{
		profile: profiles[number%len(profiles)], number: number, parent: session, random: rand.New(rand.NewPCG(session.Options.Seed, uint64(number))),
		works: map[string]bool{}, rejections: map[string]rest.Response{}, advancesTime: map[string]bool{}, hasSent: map[string]bool{}, missing: missing,
	}
}

// run runs the sequences, and returns the outcome of the case. Without a log, a broken invariant fails the case itself.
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
		// Behind a balancer, each new pair of connections is a chance to reach two nodes.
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

// sequenceNames names the sequences with the numbers from first to before end.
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

// report returns the outcome for the first problem. It has the symptoms of all problems of that level, and names the
// steps that the problems have prevented, and the sequences that an inconclusive one has left unfinished.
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

// describeRejections returns the outcome of a case without a problem. Sequences of refused steps prove nothing.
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
