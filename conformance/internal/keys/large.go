package keys

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	largeTableSize = 1 << 20 // bytes of metadata
	// Each commit adds 54 kB, so that limits on the size of a request play no part.
	propertiesPerCommit = 200
	largeTableCommits   = 20
)

// Symptoms of a damaged large replay that another case finds too. They tell a baseline whether the
// damage has spread to smaller responses.
const (
	alsoSmallerTable = "also-smaller-table" // the "forms" case
	alsoNewTable     = "also-new-table"     // the "replay" case
)

// testLargeTable retries a commit whose response is too large for many stores.
func testLargeTable(r *caseRun) error {
	err := r.checkRetryAfterGrowth(largeTableCommits, propertiesPerCommit, largeTableSize)
	failsWith := func(properties int) bool {
		return r.failsToo(err, func(r *caseRun) error { return r.checkRetryAfterGrowth(2, properties/2, 0) })
	}
	failure, _ := errors.AsType[*runner.Outcome](err)
	switch {
	case !failsWith(largeFormProperties):
		return err
	case runner.NewResult("", err).Cause != runner.ReplayDiffers:
		return runner.Repeatsf("the retry also fails for a much smaller table; see the replay, undone and forms cases")
	case failsWith(0):
		return failure.With(alsoNewTable)
	}
	return failure.With(alsoSmallerTable)
}

// largeCommit is a change whose response many servers rebuild from the table instead of storing it.
var largeCommit = &attemptKind{"large", "a table with over 1 MiB of metadata", map[string]preparation{
	"updateTable": func(r *caseRun) *preparedRequest {
		p := prepareUpdateTable(r)
		r.grow(p.subject, largeTableCommits, propertiesPerCommit, largeTableSize)
		return p
	},
}, (*caseRun).sendFirstAttempt}

// crossAtAnySize is like cross for mainKinds. If those pass, it repeats the events for largeCommit,
// so that a failure there can be attributed to the size. A server that rejects such a table passes
// with a remark.
func crossAtAnySize(events ...*event) func(*caseRun) error {
	return func(r *caseRun) error {
		err := cross(mainKinds, events...)(r)
		small := runner.NewResult("", err)
		if small.Status != runner.Pass || r.operation.ID != "updateTable" {
			return err
		}
		largeErr := only(cross([]*attemptKind{largeCommit}, events...), "updateTable")(r)
		large := runner.NewResult("", largeErr)
		switch large.Status {
		case runner.Fail:
			return because(largeErr, runner.LargeResponse)
		case runner.Skipped:
			large.Finding = fmt.Sprintf("not tested with %s (%s)", largeCommit.title, large.Finding)
		}
		return runner.Passf("%s", strings.Trim(small.Finding+"; "+large.Finding, "; "))
	}
}

// grow adds properties to a table, and sets r.Err unless it then has at least minSize bytes.
func (r *caseRun) grow(table subject, commits, propertyCount, minSize int) {
	var grown rest.Response
	for batch := 1; batch <= commits && r.Err == nil; batch++ {
		properties := rest.Padding(batch, propertyCount)
		properties["conform.step"] = "0"
		grown = r.SendOrSetError(table.setRequest(properties))
	}
	if r.Err == nil && len(grown.Body) < minSize {
		r.Err = runner.Skipf("the server did not store all of the properties that make the table large")
	}
}

// checkRetryAfterGrowth grows a table to at least minSize bytes, commits with a key, undoes the
// commit and retries it. It accepts a 5xx or shorter JSON, because neither harms the table.
// crossAtAnySize requires a replay.
func (r *caseRun) checkRetryAfterGrowth(commits, propertyCount, minSize int) error {
	p, err := r.prepare()
	if err != nil {
		return err
	}
	if r.grow(p.subject, commits, propertyCount, minSize); r.Err != nil {
		return r.Err
	}
	f, err := r.sendFirstAttempt(p)
	if err != nil {
		return err
	}
	if err := exposeSecondRun(r, f); err != nil {
		return err
	}

	label := fmt.Sprintf("the retry of a commit whose response had %d kB", len(f.response.Body)/1000)
	want := f.readState()
	got := r.Send(f.request, rest.WithKey(f.key))
	err = checkUnchanged(f.mutation, want, label, got)
	switch {
	case err != nil:
	case got.Refused():
		err = r.rejectionHarm(got).Failf("%s got %v", label, got).Wantf("a success or 5xx")
	case got.Status >= 500:
		r.Decide() // a lasting 503 is as safe as any other 5xx
		return runner.Passf("%s was not executed again, but got %d", label, got.Status)
	case got.Status/100 == 2 && !json.Valid(got.Body): // the body may also end before its Content-Length
		err = runner.WrongDetail.Failf("%s got %d with %s", label, got.Status, rest.DescribeBody(got.Body)).
			Because(runner.ReplayDiffers).About(got).Wantf("valid JSON or a 5xx")
	default:
		return got.Err
	}
	return nothing.rate(r, f, err)
}
