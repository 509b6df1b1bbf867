package conformance

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// CatalogSuite is the value of Report.Suite for a report of RunCatalog.
const CatalogSuite = "catalog"

// RunCatalog tests the operations of a catalog: namespaces, tables, views, commits, transactions and concurrent
// requests. It compares each response with the schemas of the specification. The server needs no support for
// idempotency keys. Errors and the end of ctx are handled as in Run.
//
// The cases accept each behaviour that the specification allows:
//
//   - A server may refuse nested namespaces, namespace properties, unusual names, chosen locations, moves between
//     namespaces, formats 1 and 3, tags, and newer updates such as remove-schemas. The refusal must not be a 500.
//   - A namespace may have the name of a table or view, or the server may refuse the second object.
//   - Pagination, ETags and the history of snapshots are optional. A server may add members and properties, and choose IDs.
//   - A wrong error type fails the run only if the spec's text names the type. If only an example has it, the level is Quality.
//   - Errors of views may have the wrapper "error" or lack it. A null in an optional member has the level Quality.
//   - If a server does not advertise an optional operation, or responds to it with 406 or 501, its cases are skipped.
//     If it advertises an operation that it lacks completely, only getConfig/endpoints-exist fails.
func RunCatalog(ctx context.Context, target Target, options Options) (*Report, error) {
	report := &Report{Suite: CatalogSuite, Cases: CatalogCases()}
	if err := report.run(ctx, target, options, catalog.Cases()); err != nil {
		return nil, runError{err}
	}
	return report, nil
}

// TestCatalog runs the cases of RunCatalog in a Go test, with a subtest for each operation and case. Failures of
// Quality cases are only logged. The options are optional.
func TestCatalog(t *testing.T, target Target, options ...Options) {
	t.Helper()
	report, err := RunCatalog(t.Context(), target, append(options, Options{})[0])
	if err != nil {
		t.Fatal(err)
	}
	report.logSubtests(t)
}

// CatalogCases returns the cases of RunCatalog in the order of the report.
func CatalogCases() []Case { return rest.Map(describe(catalog.Cases()), newCase) }

// WriteCatalogCases writes a list of the cases of RunCatalog as text, and the reason for each operation without a case.
func WriteCatalogCases(w io.Writer) error {
	return render.WriteCases(w, describe(catalog.Cases()), catalog.Untested)
}

// minCasesOfCause is the number of cases that make their common finding a root cause.
const minCasesOfCause = 3

var refusesCreation = regexp.MustCompile(`needs create\w+, which fails: 4\d[^49]`) // a conflict says nothing about the place

// catalogCauses returns the symptoms that several cases have in common.
func (r *Report) catalogCauses() (causes []string) {
	for _, group := range r.content().Findings() {
		if first := group[0]; first.Blocks() && len(group) >= minCasesOfCause {
			text := fmt.Sprintf("%s and %d more (%s): %s", first.Name(), len(group)-1, first.Status, first.Finding)
			if refusesCreation.MatchString(text) {
				text += parentHint
			}
			causes = append(causes, text)
		}
	}
	return causes
}
