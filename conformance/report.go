package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// Level is the importance of a case.
type Level string

const (
	// Must means that the spec requires the behavior.
	Must Level = "must"
	// Should means that the spec implies the behavior.
	Should Level = "should"
	// Quality means that the behavior is good practice. These cases fail a run only with
	// Options.Strict.
	Quality Level = "quality"
)

// Harm is a failure's impact on users. Reports list the worst harm first.
type Harm string

// Values of Harm, from most to least severe.
const (
	// LostData means that an acknowledged change is missing or applied twice, or that clients would
	// delete files in use.
	LostData Harm = "lost-data"
	// WrongData means that the server returns or stores incorrect content, or accepts a request
	// that it must reject.
	WrongData Harm = "wrong-data"
	// RefusedRequest means that a valid request fails.
	RefusedRequest Harm = "refused-request"
	// WrongStatus means that the response status is not the one clients expect.
	WrongStatus Harm = "wrong-status"
	// WrongDetail means that some other part of the response is wrong, such as the error type.
	WrongDetail Harm = "wrong-detail"
)

// Status is the result of a case.
type Status string

const (
	// Pass means that the server meets the requirement.
	Pass Status = "pass"
	// Fail means that the server violates the requirement.
	Fail Status = "fail"
	// Inconclusive means that the case could not be tested, because a request failed.
	Inconclusive Status = "inconclusive"
	// Skipped means that the case does not apply, or was not run.
	Skipped Status = "skipped"
)

// ServerWide is the value of Result.Operation for cases that run once for the whole server.
const ServerWide = "server"

// Report is the result of a run.
type Report struct {
	// Suite is CatalogSuite for RunCatalog, ClusterSuite for RunCluster, and "" for Run.
	Suite string `json:"suite,omitempty"`
	// Server is the URL of the server.
	Server   string        `json:"server"`
	Started  time.Time     `json:"started"`
	Duration time.Duration `json:"duration_ns"`
	// Lifetime is the advertised key lifetime, or "".
	Lifetime string `json:"lifetime,omitempty"`
	// Only contains the selected cases, as in Options.Only.
	Only []string `json:"only,omitempty"`
	// Operations are all operations that accept a key, or all operations for RunCatalog.
	Operations []Operation `json:"operations"`
	Cases      []Case      `json:"cases"`
	// Results are in the order of Operations and Cases. RunCatalog cases that evaluate other cases
	// come last, and have a result whenever a selected case deferred a failure to them, even if
	// Only excludes them.
	Results []Result `json:"results"`
	// Leftovers describes the objects that the run could not remove. It omits view files, which the
	// API cannot delete.
	Leftovers []string `json:"leftovers,omitempty"`
	// Fixed lists the baseline's known problems that are now fixed, as OPERATION/CASE.
	Fixed []string `json:"fixed,omitempty"`
	// Interrupted is true if the context ended before the run was complete.
	Interrupted bool `json:"interrupted,omitempty"`
	// Unreachable is the network error that stopped the run, or "".
	Unreachable string `json:"unreachable,omitempty"`
	// Untested contains the advertised endpoints for which the suite has no cases.
	Untested []string `json:"untested,omitempty"`
	// DefaultEndpoints is true if the server advertises no endpoints. Operation.Advertised then
	// follows the spec's default list.
	DefaultEndpoints bool `json:"default_endpoints,omitempty"`
	// Unchecked lists the baseline cases that could not be checked with this run's options, as
	// OPERATION/CASE.
	Unchecked []string `json:"unchecked,omitempty"`
	// Seed is Options.Seed.
	Seed uint64 `json:"seed,omitempty"`
	// Nodes lists the node URLs that RunCluster tested, and Restarts counts the restarts.
	Nodes    []string `json:"nodes,omitempty"`
	Restarts int      `json:"restarts,omitempty"`
	// HasBaseline is true if Baseline.Apply has evaluated the results, which shortens the text
	// report.
	HasBaseline bool `json:"-"`
}

// Operation is an operation in the spec.
type Operation struct {
	ID         string `json:"id"`
	Method     string `json:"method"`
	Path       string `json:"path"`
	Advertised bool   `json:"advertised"`
	// IgnoresKey is true if the server executes the operation again on a retry.
	IgnoresKey bool `json:"ignores_key,omitempty"`
	// Problem explains why the operation fails even without a key. It is "" if the operation works.
	Problem string `json:"problem,omitempty"`
}

// Result is the result of a case for an operation.
type Result struct {
	// Operation is an operationId or ServerWide.
	Operation string `json:"operation"`
	// Case is the ID of the case.
	Case string `json:"case"`
	// Level is the case's level. A failing case may instead report the level of the requirement
	// that was violated.
	Level  Level  `json:"level"`
	Status Status `json:"status"`
	// Finding describes the problem, explains why the case was skipped, or remarks on a passing
	// case.
	Finding string `json:"finding,omitempty"`
	// Known is true if the problem is in the baseline, or if a race case did worse than the
	// baseline in only some of its repetitions.
	Known bool `json:"known,omitempty"`
	// Exchanges are the requests made by a failed or inconclusive case.
	Exchanges []Exchange    `json:"exchanges,omitempty"`
	Duration  time.Duration `json:"duration_ns"`
	// Commands are POSIX shell lines that reproduce the requests with curl, without credentials.
	// Comments give each response's status and, for the incorrect response, what was expected.
	// Reports other than JSON quote each comment, so that the lines can be pasted into zsh.
	Commands []string `json:"commands,omitempty"`
	// Harm is set if the case fails.
	Harm Harm `json:"harm,omitempty"`
	// Symptoms tell a case's failures apart in a baseline, by status, JSON pointer and operation
	// name. A multi-part case, even a passing one, includes either "complete" or an "untested:PART"
	// for each part that it could not test.
	Symptoms []string `json:"symptoms,omitempty"`
	// LostFeature is true if the case checks less than it did in the baseline, or passed there and
	// now fails at the Quality level.
	LostFeature bool `json:"lost_feature,omitempty"`
	// Strict is Options.Strict.
	Strict bool `json:"strict,omitempty"`
	// ErrorStatus is the 4xx or 5xx status of the response that the finding refers to, or 0 if
	// there is none.
	ErrorStatus int `json:"error_status,omitempty"`
	// ErrorType is the type of that error, such as "NoSuchTableException", or "".
	ErrorType string `json:"error_type,omitempty"`
	// Signature is an opaque value that is equal for problems that probably have the same cause.
	// It may change between releases.
	Signature string `json:"signature,omitempty"`
	// Prerequisite is the operationId of the setup request whose failure made the case
	// inconclusive, or "".
	Prerequisite string `json:"prerequisite,omitempty"`
	// MissingField is true if the finding is about an expected JSON field that was absent.
	MissingField bool `json:"missing_field,omitempty"`
	// NewCase is true if the case fails the run and the baseline has no entry for it.
	NewCase bool `json:"new_case,omitempty"`
	// Intermittent is true if a race case did worse than the baseline in only some of its
	// repetitions.
	Intermittent bool `json:"intermittent,omitempty"`
	// NeedsLoad is true if the problem did not recur once the server was idle, so Commands is
	// unlikely to reproduce it.
	NeedsLoad bool `json:"needs_load,omitempty"`
}

// counts reports whether a problem in this case can affect the exit code.
func (r Result) counts() bool { return r.Level != Quality || r.Strict }

// FailsRun reports whether the result makes the whole run fail.
func (r Result) FailsRun() bool { return r.LostFeature || r.Status == Fail && r.counts() && !r.Known }

// preventsPass reports whether the result makes the whole run inconclusive.
func (r Result) preventsPass() bool {
	return r.Status == Inconclusive && r.counts() && !r.Known
}

// name returns OPERATION/CASE.
func (r Result) name() string { return r.Operation + "/" + r.Case }

// Exchange is a request and its response, without credentials.
type Exchange struct {
	Method string `json:"method"`
	Path   string `json:"path"`
	// RequestBody is the beginning of the request body.
	RequestBody string `json:"request_body,omitempty"`
	// Key is the value of the Idempotency-Key header.
	Key string `json:"key,omitempty"`
	// Note describes how the request was sent, such as "invalid token".
	Note string `json:"note,omitempty"`
	// Status is the response status, or 0 if there was no response.
	Status     int    `json:"status"`
	RetryAfter string `json:"retry_after,omitempty"`
	// Body is the response body. A long body is trimmed to the fields named in the finding or,
	// failing that, to its beginning.
	Body  string `json:"body,omitempty"`
	Error string `json:"error,omitempty"`
}

func newExchange(e rest.Exchange) Exchange { return Exchange(e) }

// String formats the exchange as a single line.
func (e Exchange) String() string { return render.Plain(rest.Exchange(e).String()) }

// Exit codes of a run.
const (
	ExitPass         = 0
	ExitFail         = 1
	ExitInconclusive = 2
)

// ExitCode returns ExitFail if any result fails the run. It returns ExitInconclusive if the run is
// incomplete, a case that counts toward the verdict is inconclusive, or the most important selected
// cases were all skipped. Problems listed in the baseline are ignored.
func (r *Report) ExitCode() int {
	switch {
	case slices.ContainsFunc(r.Results, Result.FailsRun):
		return ExitFail
	case r.Interrupted, r.Unreachable != "", slices.ContainsFunc(r.Results, Result.preventsPass), r.Summary().Known == 0 && r.skipsMainCases():
		return ExitInconclusive
	}
	return ExitPass
}

// skipsMainCases reports whether none of the most important selected cases ran.
func (r *Report) skipsMainCases() bool {
	selected, ran := 0, 0
	for _, result := range r.Results {
		selected = max(selected, r.importance(result))
		if result.hasRun() {
			ran = max(ran, r.importance(result))
		}
	}
	return ran == 0 || ran < selected
}

// importance ranks a result for ExitCode. In the key suite, an operation's Must cases rank 3, its
// other cases 2, and server-wide cases 1, or 0 if they say nothing because the server doesn't
// support keys. In the other suites, all cases rank equally, except that the catalog suite's
// getConfig cases rank lowest.
func (r *Report) importance(result Result) int {
	switch {
	case r.Suite == CatalogSuite && result.Operation == "getConfig":
		return 1
	case r.Suite != "":
		return 2
	case result.Operation != ServerWide && result.Level == Must:
		return 3
	case result.Operation != ServerWide:
		return 2
	case r.Lifetime != "", result.Case == "lifetime" && result.hasRun():
		return 1
	}
	return 0
}

// Conclusion summarizes the run in a sentence.
func (r *Report) Conclusion() string {
	violates := func(result Result) bool { return result.FailsRun() && !result.LostFeature && result.Level != Quality }
	losses := slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return !result.losesData() })
	switch code := r.ExitCode(); {
	case code == ExitFail && !slices.ContainsFunc(r.Results, violates):
		if slices.ContainsFunc(r.Results, func(result Result) bool { return result.LostFeature }) {
			return "The server no longer supports everything that it did in the baseline."
		}
		return "The server fails quality cases, which count in a strict run."
	case code == ExitFail && r.Suite == ClusterSuite:
		return "The nodes do not behave like one catalog."
	case code == ExitFail && r.Suite == CatalogSuite:
		return "The catalog violates the specification."
	case code == ExitFail:
		return "The server does not implement Idempotency-Key correctly."
	case code == ExitInconclusive:
		return "The run is inconclusive: " + r.whyInconclusive() + "."
	case len(r.Unchecked) > 0:
		return fmt.Sprintf("The server has no new problems, but this run could not check %d cases in the baseline.", len(r.Unchecked))
	case r.Summary().Known > 0:
		return "The server has no new problems."
	case r.Suite == "" && len(losses) > 0:
		names := render.Note{Cases: rest.Map(losses, Result.name)}.CaseNames()
		return "The run passes, but retries on this server can lose data: see " + names + "."
	case len(r.Only) > 0:
		return "The server passes the selected cases."
	case r.Suite == ClusterSuite:
		return "The nodes behave like one catalog in all tested cases."
	case r.Suite == CatalogSuite:
		return "The catalog follows the specification in all tested cases."
	}
	return "The server implements Idempotency-Key correctly in all tested cases."
}

func (r *Report) whyInconclusive() string {
	undecided := 0
	for _, result := range r.Results {
		if result.preventsPass() {
			undecided++
		}
	}
	switch {
	case r.Unreachable != "":
		return "the server became unreachable"
	case r.Interrupted:
		return "it was interrupted"
	case undecided > 0:
		return render.Plural(undecided, "case") + " could not be decided"
	}
	return "the main cases were skipped"
}

// Result returns the result of a case for an operation, or nil if it was not selected.
func (r *Report) Result(operation, caseID string) *Result {
	for i := range r.Results {
		if r.Results[i].Operation == operation && r.Results[i].Case == caseID {
			return &r.Results[i]
		}
	}
	return nil
}

func (r *Report) caseOf(result Result) Case {
	for _, c := range r.Cases {
		if c.ID == result.Case && (c.Operation == "" || c.Operation == result.Operation) {
			return c
		}
	}
	return Case{}
}
