package catalog

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// caseRun holds the state of a running case.
type caseRun struct {
	*runner.Session
	*sharedState
	// minorProblem becomes the result of the case if nothing worse is found; see notef.
	minorProblem error
	// contenders records, for each race, how many requests the server processed.
	contenders []int
	// format is the format version of all new tables, or 0 if the case chooses it.
	format int
	// inspected is the response that failures are attributed to. Nil means the most recent one.
	inspected *rest.Response
}

// end sets the result of the case. It does nothing if err is nil or the case has already ended.
func (r *caseRun) end(err error) { r.Err = cmp.Or(r.Err, r.mark(err)) }

// mark attributes a failure to a response, unless it already has one. The default is the most
// recent response, since most expectations directly follow their request.
func (r *caseRun) mark(err error) error {
	if r.inspected != nil {
		return runner.MarkByDefault(err, *r.inspected)
	}
	return runner.MarkByDefault(err, rest.LastResponse(r.Calls))
}

// inspect attributes failures to an earlier response until the next request is sent.
func (r *caseRun) inspect(got rest.Response) { r.inspected = &got }

func (r *caseRun) failf(format string, args ...any) { r.end(runner.Failf(format, args...)) }

// failAtf is like failf, for a problem with the field at a JSON pointer.
func (r *caseRun) failAtf(pointer, format string, args ...any) {
	r.end(runner.Failf(format, args...).WithFacts(runner.Facts{Pointer: pointer}))
}

// lostf fails the case for lost or corrupted data.
func (r *caseRun) lostf(format string, args ...any) { r.end(runner.LostData.Failf(format, args...)) }

func (r *caseRun) skipf(format string, args ...any) { r.end(runner.Skipf(format, args...)) }

// notef records a failure but lets the case continue, in case it finds a worse one. It does nothing
// once the case has ended, because requests are then no longer sent and all responses are empty.
func (r *caseRun) notef(level runner.Level, format string, args ...any) {
	r.note(level, runner.WrongDetail.Failf(format, args...))
}

// note is like notef, for an existing outcome.
func (r *caseRun) note(level runner.Level, failure *runner.Outcome) {
	if r.Err == nil && level.Rank() > runner.NewResult("", r.minorProblem).Level.Rank() {
		r.minorProblem = r.mark(failure.At(level))
	}
}

// noteFailure records a 5xx for a valid request that the server could have rejected with a 4xx, and
// lets the case continue.
func (r *caseRun) noteFailure(got rest.Response, text string) {
	if !isServerError(got) {
		r.notef(quality, "%s: %v", text, got)
	} else if r.Err == nil && !runner.NewResult(should, r.minorProblem).IsSerious() {
		r.minorProblem = runner.ServerErrorf("%s: %v", text, got).Wantf("a success or 4xx")
	}
}

// isServerError reports whether got is a 500 that isn't explained by the missing manifest lists of
// the suite's snapshots.
func isServerError(got rest.Response) bool {
	return got.Status == http.StatusInternalServerError && !got.MissesManifest()
}

// supports reports whether the run may call the operation.
func (r *caseRun) supports(operation string) bool { return r.RequireAdvertised(operation) == nil }

// mayBeUnsupported lists the operations for which the spec declares a 406 response.
var mayBeUnsupported = []string{"createNamespace", "updateProperties", "planTableScan", "renameTable", "renameView"}

// coreOperations lists the operations that every usable catalog needs. All others are optional.
var coreOperations = []string{
	"getConfig", "listNamespaces", "loadNamespaceMetadata", "listTables", "createTable", "loadTable", "updateTable", "dropTable",
}

// skipUnsupported skips the case if the server reports a valid request to an optional operation as
// unsupported.
func (r *caseRun) skipUnsupported(q rest.Request, got rest.Response) {
	if id := q.Operation().ID; isUnsupported(got) && !slices.Contains(coreOperations, id) {
		r.skipf("the server does not support this %s request (%d)", id, got.Status)
	}
}

func isUnsupported(got rest.Response) bool {
	return got.Status == http.StatusNotAcceptable || got.Status == http.StatusNotImplemented
}

// send sends a request. It ends the case if the server doesn't implement the operation or the
// response is inconclusive.
func (r *caseRun) send(q rest.Request) rest.Response {
	op := q.Operation()
	r.end(r.RequireAdvertised(op.ID))
	r.inspected = nil
	got := r.Send(r.inFormat(q), rest.SendOptions{})
	switch {
	case got.Status == http.StatusNotAcceptable && slices.Contains(mayBeUnsupported, op.ID):
		r.skipf("the server does not support this %s request (406)", op.ID)
	case got.Status >= http.StatusNotFound && slices.Contains(r.routes.missingOperations(r.Session), op.ID):
		r.skipMissing(op.ID)
	case got.Err != nil, got.Status == http.StatusServiceUnavailable, got.IsCallerSpecific() && got.Status != http.StatusForbidden:
		r.end(fmt.Errorf("%s got no conclusive response: %v", op.ID, got))
	}
	return got
}

// skipMissing skips a case that needs an unimplemented operation, so that a missing handler fails
// one case rather than many.
func (r *caseRun) skipMissing(operation string) {
	if r.Client.Advertises(generated.FindOperation(operation)) {
		r.skipf("the server advertises %s but does not implement it; see getConfig/endpoints-exist", operation)
	} else {
		r.skipf("the server neither advertises nor implements %s", operation)
	}
}

// prepare sends a setup request. If it fails, the case is inconclusive.
func (r *caseRun) prepare(q rest.Request) rest.Response {
	got := r.send(q)
	if r.skipUnsupported(q, got); !got.OK() {
		r.end(runner.PrerequisiteFailed(q.Operation().ID, got))
	}
	return got
}

// prepareAll is like prepare, for independent requests to one operation. They are sent concurrently
// if the server is remote. Since concurrency alone can cause a rejection, failed requests are then
// retried one at a time.
func (r *caseRun) prepareAll(requests []rest.Request) {
	r.prepare(requests[0])
	others := requests[1:]
	responses := make([]rest.Response, len(others))
	if r.Width() > 1 {
		r.Each(len(others), func(i int) { responses[i] = r.Send(others[i], rest.SendOptions{}) })
	}
	for i, q := range others {
		if !responses[i].OK() {
			r.prepare(q)
		}
	}
}

// succeed sends a request that must succeed. The schema cases check the exact status.
func (r *caseRun) succeed(q rest.Request) rest.Response { return r.expectSuccess(q, r.send(q)) }

func (r *caseRun) expectSuccess(q rest.Request, got rest.Response) rest.Response {
	if r.skipUnsupported(q, got); got.Status == http.StatusForbidden {
		r.end(fmt.Errorf("the test user lacks permission to call %s: %v", q.Operation().ID, got))
	} else if !got.OK() {
		r.end(runner.RefusedRequest.Failf("%s returned %v", q.Operation().ID, got).With(q.Operation().ID).Wantf("a success"))
	}
	return got
}

// tryFeature sends a request that uses an optional feature, and skips the case if the server
// rejects it. If feature is empty, the request must succeed.
func (r *caseRun) tryFeature(feature string, q rest.Request) rest.Response {
	got := r.send(q)
	switch {
	case feature == "" || got.OK():
	case got.Refused() || got.Status == http.StatusNotImplemented:
		r.skipf("the server does not support %s (%d)", feature, got.Status)
	case isServerError(got):
		r.end(runner.ServerErrorf("support for %s is optional, but the server should reject the request with a 4xx; it returned %v", feature, got).Wantf("a success or 4xx"))
	default:
		r.end(runner.FailAt(quality, "support for %s is optional, but the server should reject the request with a 4xx; it returned %v", feature, got).Wantf("a success or 4xx"))
	}
	return r.expectSuccess(q, got)
}

// sendValid is like tryFeature, but allows for servers that read a new snapshot's manifest list.
func (r *caseRun) sendValid(feature string, q rest.Request) rest.Response {
	if feature == "" && bytes.Contains(q.EncodedBody(), []byte("add-snapshot")) {
		return r.commitSnapshot(q)
	}
	return r.tryFeature(feature, q)
}

// rejection is an error response that the spec documents.
type rejection struct {
	status int
	// types lists the acceptable error types. Nil accepts any.
	types []string
	// typeLevel is should if the spec's prose names the type, and quality if it appears only in an
	// example.
	typeLevel runner.Level
}

var (
	badRequest    = rejection{status: http.StatusBadRequest}
	noNamespace   = rejection{http.StatusNotFound, []string{"NoSuchNamespaceException"}, quality}
	alreadyExists = rejection{http.StatusConflict, []string{"AlreadyExistsException"}, quality}
	notEmpty      = rejection{http.StatusConflict, []string{"NamespaceNotEmptyException"}, quality}
	commitFailed  = rejection{http.StatusConflict, []string{"CommitFailedException"}, should}
)

// notFound returns a 404 rejection that accepts NoSuch<name>Exception for each name, such as
// "Table".
func notFound(names ...string) rejection {
	want := rejection{status: http.StatusNotFound, typeLevel: should}
	for _, name := range names {
		want.types = append(want.types, "NoSuch"+name+"Exception")
	}
	return want
}

// expectRejected sends a request that the server must reject, and checks that the given objects are
// unchanged.
func (r *caseRun) expectRejected(q rest.Request, want rejection, unchanged ...*object) {
	findChange := r.watch(unchanged...)
	got := r.send(q)
	operation := q.Operation().ID
	change := findChange()
	if !got.OK() {
		r.expectNoChange(got, change)
	}
	r.inspect(got)
	errorType := got.ErrorType()
	switch {
	case got.Status == http.StatusNotImplemented && change == "" && !slices.Contains(coreOperations, operation):
		r.skipUnsupported(q, got)
	case got.Status == http.StatusForbidden:
		r.skipf("the server returned 403, which may precede any other check")
	case change != "":
		r.end(runner.LostData.Failf("%s returned %v instead of %d, and changed the catalog: %s", operation, got, want.status, change).WantStatus(want.status))
	case got.OK():
		r.end(runner.Failf("%s returned %v; expected %d", operation, got, want.status).WantStatus(want.status))
	case got.Status != want.status:
		r.end(runner.WrongStatus.Failf("%s returned %v; expected %d", operation, got, want.status).WantStatus(want.status))
	case want.types != nil && q.Method != http.MethodHead && !slices.Contains(want.types, errorType):
		wanted := strings.Join(want.types, " or ")
		failure := runner.WrongDetail.Failf("%s returned error type %q; expected %s", operation, errorType, wanted).Wantf("%s", wanted)
		r.note(want.typeLevel, failure.WithFacts(runner.Facts{Topic: "error-type " + errorType}))
	}
}

// expectInvalidRejected sends a request that would make an object's metadata invalid. The spec
// names no status for this, so only a change to the objects fails at the case's own level.
func (r *caseRun) expectInvalidRejected(q rest.Request, unchanged ...*object) {
	findChange := r.watch(unchanged...)
	got := r.send(q)
	switch change := findChange(); {
	case got.OK() && change != "":
		r.end(runner.Failf("%s accepted an invalid request: %s", q.Operation().ID, change).About(got).Wantf("4xx"))
	case change != "":
		r.expectNoChange(got, change)
	case got.Status == http.StatusForbidden || got.Status == http.StatusNotAcceptable:
		r.skipf("the server returned %d, which may precede any other check", got.Status)
	case got.IsStateUnknown() && bytes.Contains(q.EncodedBody(), []byte("add-snapshot")):
	// The request could be a retry of an applied commit, and a 4xx would make the client delete
	// that commit's files.
	case !got.Refused():
		r.note(quality, runner.WrongDetail.Failf("the invalid request changed nothing, but returned %v; expected a 4xx", got).Wantf("4xx"))
	}
}

func (r *caseRun) expectNoChange(got rest.Response, change string) {
	if change != "" {
		failure := runner.LostData.Failf("the request returned %v, but changed the catalog: %s", got, change).Wantf("no effect on the catalog")
		r.end(failure.WithFacts(runner.Facts{Topic: "effect-despite-error"}))
	}
}

// expectContent fails the case unless value matches pattern, which is either JSON text or a value
// for findMismatch. label identifies the value in the finding.
func (r *caseRun) expectContent(label string, value, pattern any) {
	r.expectPattern(runner.WrongData, label, value, pattern)
}

func (r *caseRun) expectPattern(harm runner.Harm, label string, value, pattern any) {
	if r.Err != nil || pattern == "" {
		return
	}
	if text, isText := pattern.(string); isText {
		pattern = parse(text)
	}
	if d := findMismatch("", pattern, value); d != nil {
		failure := harm.Failf("%s: %s", label, d).With(runner.At+d.pointer).Wantf("%s at %s", d.wanted, d.pointer)
		r.end(failure.WithFacts(runner.Facts{Pointer: d.pointer, IsMissing: d.isMissing}))
	}
}

// expectNames fails the case unless two lists have the same names, in any order.
func (r *caseRun) expectNames(label string, got []string, want ...string) {
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		wanted := show(append([]string{}, want...))
		r.end(runner.Failf("%s contained %s; expected %s", label, show(append([]string{}, got...)), wanted).Wantf("%s", wanted))
	}
}
