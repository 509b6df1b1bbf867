// Package catalog contains the cases for the operations of Iceberg's REST spec. They send no idempotency keys.
//
// A case prepares objects, sends the request under test, and states its expectations. The first problem ends the case:
// later requests are not sent, and later expectations are ignored. A problem of the preparation makes the case
// inconclusive, because another case tests that request.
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

// Documents in the sources of cases. A source without one of them is a part of the REST spec.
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

// Untested contains the reason for each operation, update or requirement that has no case.
var Untested = map[string]string{
	"getToken":    "it is deprecated; --credential uses it to get a token, and the run stops if that fails",
	"signRequest": "verifying a signature would take a request to the object store",
}

// definition is a case with its test function.
type definition struct {
	runner.Description
	run func(*caseRun)
	// inAllFormats is true if the case also runs for tables in formats 1 and 3.
	inAllFormats bool
	// firstFormat is the oldest format that has the tested rule. Optional.
	firstFormat int
	// isDerived is true for the copy of a case in another format, and for the variants of a request.
	isDerived bool
	// omits contains the optional members that the case leaves out, as in variant.Variant.Place.
	omits []string
}

// newCase returns the case with the name OPERATION/CASE. The source is a part of the operation such as "response 404",
// a component such as "schema PageToken", or a section of another document. Without it, the operation is the source.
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
	return definition{Description: runner.Description{Operation: operation, ID: id, Title: title, Level: level, Source: source}, run: run}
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
	cases := sequence.Cases(shared.log.addFromSequence, shared.routes.missingOperations) // first, because they take longest
	for _, d := range slices.Concat(definitions(), schemaCases()) {
		cases = append(cases, runner.Case{
			Description: d.Description, Originals: d.originals(),
			AfterOthers: JudgesWholeRun(d.ID) || strings.HasPrefix(d.ID, sampleCase),
			IsDue: func() bool {
				log, _ := shared.log.read(d.Operation + "/" + d.ID)
				return log.mustRun
			},
			Alone: d.Operation == "listNamespaces" && d.ID == "long-list", // other cases would move entries between its pages
			Run:   func(s *runner.Session) error { return d.runIn(s, shared) },
		})
	}
	return cases
}

// originals returns, for each member that the case omits, the first variant that omits it. A case that is no variant
// can test more than the omission, so only a variant of its own operation explains its failure.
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

// clientQuirks are the quality cases whose requests the spec does not allow, although clients send them.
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
	// A remark, a skip or a quality finding must not hide a violation that the case has noted before.
	if !runner.NewResult(d.Level, r.Err).IsSerious() && runner.NewResult(d.Level, r.minorProblem).IsSerious() {
		r.Err = r.minorProblem
	}
	return cmp.Or(r.Err, r.minorProblem)
}
