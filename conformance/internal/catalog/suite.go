// Package catalog contains the conformance cases for the operations of the Iceberg REST spec. None
// of them sends an idempotency key. Start with [Cases] and definitions in suite.go; expect.go and
// object.go have the helpers that cases are written with.
//
// A case sets up objects, sends the request under test, and checks its expectations. The first
// problem ends the case: later requests aren't sent and later expectations are ignored. A problem
// during setup makes the case inconclusive, since another case tests that request.
//
// # Adding a case
//
//  1. Find the file for your topic here, or in package keys for idempotency cases.
//  2. Add a newCase to its list, with an OPERATION/CASE name, a level, the part of the spec that
//     requires the behavior, a title and the requests; createNamespace/exists is a short example.
//     Use the must level only if the spec says so.
//  3. Inject a fault for the case to detect in cmd/server/tests/faulty, for example in
//     catalog_faults_test.go. A test checks that every case detects at least one.
//  4. If no other case cites that part of the spec, update the links with
//     "go test -tags corpus ./conformance -run TestCorpusLinks -update", which needs the public
//     specs listed in spec/README.md.
//  5. Run "make conform". The case must pass on our servers and fail on the faulty one. If our
//     server violates the spec, fix the server rather than the case.
package catalog

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/conformance/internal/sequence"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/spec"
)

// Prefixes for a case's source. A source without one refers to the REST spec.
const (
	restSpec  = "rest-catalog-open-api.yaml, "
	tableSpec = "Iceberg table spec, "
	viewSpec  = "Iceberg view spec, "
)

const (
	must    = runner.Must
	should  = runner.Should
	quality = runner.Quality
)

// Untested maps each operation, update or requirement that has no case to the reason why.
var Untested = map[string]string{
	"getToken":    "it is deprecated; --credential uses it to get a token, and the run stops if that fails",
	"signRequest": "verifying a signature would take a request to the object store",
}

// definition is a case with its test function.
type definition struct {
	runner.Description
	run func(*caseRun)
	// inAllFormats is true if the case also runs against v1 and v3 tables.
	inAllFormats bool
	// firstFormat, if set, is the first format version that the rule applies to.
	firstFormat int
	// isDerived is true for generated cases: copies for other format versions, and request
	// variants.
	isDerived bool
	// omits lists the optional fields that the case leaves out, in the form of
	// variant.Variant.Place.
	omits []string
}

// newCase defines a case named OPERATION/CASE. source cites part of the operation ("response 404"),
// a spec component ("schema PageToken") or a section of another document. If it is empty, it
// defaults to the operation.
func newCase(name string, level runner.Level, source, title string, run func(*caseRun)) definition {
	operation, id, _ := strings.Cut(name, "/")
	switch {
	case source == "":
		source = restSpec + "operation " + operation
	case strings.HasPrefix(source, "response "):
		source = restSpec + "operation " + operation + ", " + source
	case !strings.HasPrefix(source, tableSpec) && !strings.HasPrefix(source, viewSpec):
		source = restSpec + source
	}
	return definition{Operation: operation, ID: id, Title: title, Level: level, Source: source, run: run}
}

// definitions returns all cases except the schema cases, in the order of the spec's operations.
var definitions = sync.OnceValue(func() (sorted []definition) {
	all := slices.Concat(
		configCases, namespaceCases, propertyCases,
		objectCases(rest.Tables), objectCases(rest.Views), renameCases(rest.Tables), renameCases(rest.Views),
		createTableCases(), stagedCases, createViewCases, loadCases, registerCases(rest.Tables), registerCases(rest.Views), fileCases,
		requirementCases(), updateCases(), transactionCases, scanCases,
		missingCases(), pageCases(), nameCases(), concurrencyCases, raceCases, retryCases, expiryCases,
		reuseCases(rest.Tables), reuseCases(rest.Views), neighborCases, evolutionCases(),
		decoyCases, locationCases, clientCases(), upgradeCases(), columnCases(),
		listCases(), numberingCases(), sharedNameCases(), engineCases,
	)
	for _, d := range slices.Concat(inOtherFormats(all), variantCases(spec.Document())) {
		d.isDerived = true
		all = append(all, d)
	}
	var samples []definition // last, because they use the results of their variants
	for _, op := range generated.Operations {
		for _, d := range all {
			if d.Operation == op.ID && strings.HasPrefix(d.ID, sampleCase) {
				samples = append(samples, d)
			} else if d.Operation == op.ID {
				sorted = append(sorted, d)
			}
		}
	}
	return append(sorted, samples...)
})

// sharedState is the state that the cases of one run share.
type sharedState struct {
	started sync.Map // the runner.Description of each case that has started
	formats sync.Map // each format version that the server is known to support
	log     responseLog
	routes  routeProbe
}

// Cases returns all cases for one run, in the order of the report.
func Cases() []runner.Case {
	shared := &sharedState{log: responseLog{cases: map[string]*caseLog{}}}
	// The sequences come first, because they take longest.
	cases := sequence.Cases(shared.log.addFromSequence, shared.routes.missingOperations)
	for _, d := range slices.Concat(definitions(), schemaCases()) {
		cases = append(cases, runner.Case{
			Description: d.Description, Originals: d.originals(),
			AfterOthers: JudgesWholeRun(d.ID) || strings.HasPrefix(d.ID, sampleCase),
			IsDue: func() bool {
				log, _ := shared.log.read(d.Operation + "/" + d.ID)
				return log.mustRun
			},
			// Other cases would move entries between the long list's pages.
			Alone: d.Operation == "listNamespaces" && d.ID == "long-list",
			Run:   func(s *runner.Session) error { return d.runIn(s, shared) },
		})
	}
	return cases
}

// originals returns, for each field that d omits, the first omit-* variant that omits the same
// field. A handwritten case may test more than the omission, so only a variant of the same
// operation can explain its failure.
func (d definition) originals() (names []string) {
	for _, field := range d.omits {
		i := slices.IndexFunc(definitions(), func(other definition) bool {
			return strings.HasPrefix(other.ID, "omit-") && other.omits[0] == field && (other.Operation == d.Operation || strings.HasPrefix(d.ID, "omit-"))
		})
		if i >= 0 && definitions()[i].Description != d.Description {
			names = append(names, definitions()[i].Operation+"/"+definitions()[i].ID)
		}
	}
	return names
}

// clientQuirks lists the quality cases whose requests the spec doesn't allow but real clients send.
var clientQuirks = []string{"capital-false", "null-members", "no-properties", lateSchema, firstAppend}

func (d definition) runIn(s *runner.Session, shared *sharedState) error {
	shared.started.Store(d.Description, true)
	s.OnResponse = shared.log.check
	r := &caseRun{Session: s, sharedState: shared}
	d.run(r)
	if r.minorProblem == nil && len(r.contenders) > 0 && slices.Max(r.contenders) < 2 {
		r.end(runner.Transientf("the server throttled or denied the concurrent requests, so they did not race"))
	}
	if result := runner.NewResult(d.Level, r.Err); d.Level == quality && result.Harm == runner.RefusedRequest &&
		slices.Contains(result.Symptoms, "500") && !slices.Contains(clientQuirks, d.ID) {
		r.Err = runner.ServerErrorf("%s", result.Finding).WithMarkOf(result)
	}
	// Don't let a remark, a skip or a quality finding hide a violation that the case noted earlier.
	if !runner.NewResult(d.Level, r.Err).IsSerious() && runner.NewResult(d.Level, r.minorProblem).IsSerious() {
		r.Err = r.minorProblem
	}
	return cmp.Or(r.Err, r.minorProblem)
}
