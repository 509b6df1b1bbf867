package conformance

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// CatalogSuite is the value of Report.Suite in reports from RunCatalog.
const CatalogSuite = "catalog"

// RunCatalog tests a catalog's operations: namespaces, tables, views, commits, transactions and
// concurrent requests. It validates every response against the spec's schemas. The server doesn't
// need to support idempotency keys. Errors and context cancellation are handled as in Run.
//
// The cases accept any behavior that the spec allows:
//
//   - A server may reject nested namespaces, namespace properties, unusual names, custom locations,
//     moves between namespaces, format versions 1 and 3, tags, and newer updates such as
//     remove-schemas, as long as it doesn't return 500.
//   - A server may let a namespace share its name with a table or view, or reject whichever comes
//     second.
//   - Pagination, ETags and snapshot history are optional. A server may add fields and properties,
//     and assign its own IDs.
//   - A wrong error type fails the run only if the spec's text names the type. If it appears only
//     in an example, the level is Quality.
//   - View errors may include or omit the "error" wrapper. A null in an optional field is a Quality
//     finding.
//   - Cases for an optional operation are skipped if the server doesn't advertise it or returns 406
//     or 501. If an advertised operation is missing entirely, only getConfig/endpoints-exist fails.
func RunCatalog(ctx context.Context, target Target, options Options) (*Report, error) {
	report := &Report{Suite: CatalogSuite, Cases: CatalogCases()}
	if err := report.run(ctx, target, options, catalog.Cases()); err != nil {
		return nil, runError{err}
	}
	return report, nil
}

// TestCatalog runs RunCatalog's cases as a Go test, with a subtest for each operation and case.
// Quality failures are only logged. The options argument may be omitted.
func TestCatalog(t *testing.T, target Target, options ...Options) {
	t.Helper()
	report, err := RunCatalog(t.Context(), target, append(options, Options{})[0])
	if err != nil {
		t.Fatal(err)
	}
	report.logSubtests(t)
}

// CatalogCases returns RunCatalog's cases in report order.
func CatalogCases() []Case { return rest.Map(describe(catalog.Cases()), newCase) }

// WriteCatalogCases lists RunCatalog's cases as text, with an explanation for each operation that
// has none.
func WriteCatalogCases(w io.Writer) error {
	return render.WriteCases(w, describe(catalog.Cases()), catalog.Untested)
}

// minCasesPerCause is how many cases must share a finding for it to count as a root cause.
const minCasesPerCause = 3

// wasDeniedCreation reports whether the server rejected an object that the case needed, possibly
// because of its location. A 404 or a conflict says nothing about the location.
func (r Result) wasDeniedCreation() bool {
	isRejected := r.ErrorStatus/100 == 4 && !slices.Contains([]int{http.StatusNotFound, http.StatusConflict, http.StatusTooManyRequests}, r.ErrorStatus)
	return isRejected && strings.HasPrefix(r.Prerequisite, "create")
}

// catalogCauses describes the findings that several cases have in common.
func (r *Report) catalogCauses() (causes []string) {
	for _, group := range r.content().Findings() {
		if first := group[0]; first.Blocks() && len(group) >= minCasesPerCause {
			text := fmt.Sprintf("%s and %d more (%s): %s", first.Name(), len(group)-1, first.Status, first.Finding)
			if r.Result(first.Operation, first.Case).wasDeniedCreation() {
				text += parentHint
			}
			causes = append(causes, text)
		}
	}
	return causes
}
