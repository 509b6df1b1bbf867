// Package conformance tests whether an Iceberg REST server, written in any language, conforms to
// the spec. Run and Test cover the Idempotency-Key header, while RunCatalog and TestCatalog cover
// catalog operations. RunCluster tests multiple nodes and restarts, and RunEngine tests a query
// engine.
//
// A run sends requests to the server and checks both the responses and the catalog's state. It
// creates everything it needs in its own namespaces and removes them afterward. To test a server
// from a Go test:
//
//	conformance.Test(t, conformance.Target{URL: server.URL})
//	conformance.TestCatalog(t, conformance.Target{URL: server.URL})
//
// Each case cites part of the spec. The run fails if the server violates behavior that the spec
// requires (Must) or implies (Should). Quality cases fail it only with Options.Strict.
//
// A run reduces its concurrency after a 429 or 503. With 150 ms of latency each way, each suite
// takes under 5 minutes against onceberg's catalog server:
//
//	go test ./cmd/server/tests/deployments -v -timeout 30m -run TestDistance -distance 150ms
//
// # Rules for idempotency keys
//
// Run retries on new connections, to detect nodes that don't share their keys. Its cases follow
// these rules:
//
//   - A replay must equal the original response or, for a namespace, table or view, a fresh load.
//     updateProperties may list removed keys as missing, and large-table accepts a 5xx or any JSON.
//   - updateTable's renamed, dropped and recreated cases also use a table with over 1 MiB of metadata.
//     If the server rejects such a table, they pass with a remark, and the grades list large-table as
//     not tested.
//   - A concurrent duplicate may wait or get a 5xx until the first attempt ends.
//   - If an applied request gets a 5xx, its retry must neither apply it again nor get a 4xx.
//   - A key must not stay busy beyond Options.RetryTimeout, or keep getting 500 while new keys work.
//     After a disconnect, that is only inconclusive, because a server may hold the key for a whole
//     lease.
//   - The late-retry case waits at least Options.Pause, which is 45 seconds by default. A shorter
//     pause speeds up the run, but misses keys that expire too early.
//
// # What isn't tested
//
//   - Permissions, getToken, signRequest, loading a function, and the validity of vended
//     credentials.
//   - Files. The suites write none, so catalog cases with snapshots are inconclusive on a server
//     that reads manifest lists during a commit. Deleted metadata files are detected only through
//     registerTable.
//   - Scan planning on tables with rows. A second execution of a plan is detected only if the
//     response changes, and keys aren't tested for fetchScanTasks or for plans after a purge.
//   - Keys for tables over 1 MiB, except on updateTable.
//   - Rare races. A race-* case sends only four to six rounds of requests, which appear in the
//     server's logs with a User-Agent such as "conform (concurrent request 3)".
//   - A partially applied transaction whose outcome is unknown, because the history case checks
//     objects independently. That case detects a duplicate execution only if another change
//     happened in between.
//
// # Cases that favor onceberg
//
// The suites share their authors with onceberg, and follow seven of its design choices:
//
//   - server/expired-token, a Quality case, requires a 5xx when an applied commit is retried with an
//     expired token. The spec recommends 401, but clients delete the commit's files after a 4xx.
//   - For the same reason, the authorization cases accept a 5xx for an invalid token sent with an
//     applied request's key.
//   - updateTable/invalid-* accepts "state unknown" for an invalid snapshot, because the spec
//     defines no status and the request may be repeating an applied commit.
//   - updateTable/omit-v1-add-snapshot-* never sends a second append with neither a parent nor a
//     requirement, so servers are free to reject one. Such an append would hide another writer's
//     rows.
//   - malformed-key accepts other UUID versions for scan plans. The UUIDv7 requirement binds only
//     clients, and DuckDB's main branch sends UUIDv4 for them.
//   - The repeat-* cases report a Quality finding if a repeated keyless commit gets a 409, which the
//     spec allows. onceberg's server recognizes the repeat.
//   - A 409 for a duplicate of a running commit fails at the Should level, even if the commit is
//     applied only once.
package conformance

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// Run runs the idempotency key cases against a server. It returns an error if no case could run,
// for example because the server is unreachable. Once ctx is done, Run skips the remaining cases,
// removes its namespaces and returns a partial report.
func Run(ctx context.Context, target Target, options Options) (*Report, error) {
	suite := keys.NewSuite()
	suite.Pause = options.withDefaults().Pause
	report := &Report{Cases: Cases()}
	if err := report.run(ctx, target, options, suite.Cases()); err != nil {
		return nil, runError{err}
	}
	report.Operations = slices.DeleteFunc(report.Operations, func(op Operation) bool { return !generated.FindOperation(op.ID).Idempotent })
	missesRecords := map[string]bool{}
	for i, result := range report.Results {
		if result.Status == Fail {
			cause := suite.RootCause(runner.Cause(result.Signature))
			report.Results[i].Signature = string(cause)
			missesRecords[result.Operation] = missesRecords[result.Operation] || cause == runner.LostRecords
		}
	}
	for i := range report.Operations {
		op := &report.Operations[i]
		op.IgnoresKey = suite.IgnoresKey(op.ID) && !missesRecords[op.ID]
		op.Problem = suite.Problem(op.ID)
	}
	report.mergeScanCauses()
	return report, nil
}

// run connects to the target, runs the selected cases and fills in the report.
func (r *Report) run(ctx context.Context, target Target, options Options, cases []runner.Case) error {
	options = options.withDefaults()
	if err := errors.Join(target.validate(), options.validate(cases)); err != nil {
		return err
	}
	client, err := connect(ctx, target, options)
	if err != nil {
		return err
	}
	defer client.Transport.CloseIdleConnections()
	r.runWith(ctx, client, options, cases)
	return nil
}

// runWith is like run, but takes a connected client and validated options.
func (r *Report) runWith(ctx context.Context, client *rest.Client, options Options, cases []runner.Case) {
	started := time.Now()
	r.Server, r.Started, r.Lifetime, r.Only = client.URL, started.UTC(), client.Config.LifetimeText(), options.Only
	r.DefaultEndpoints = client.Config.Endpoints == nil
	r.Seed, r.Untested = options.Seed, r.untestedEndpoints(client.Config.Endpoints)
	for _, op := range generated.Operations {
		r.Operations = append(r.Operations, Operation{ID: op.ID, Method: op.Method, Path: op.Path, Advertised: client.Advertises(op)})
	}
	runCases := func(cases []runner.Case, onResult func(int, Result)) (isComplete bool) {
		leftovers, err := runner.Run(ctx, client, options.forRunner(), cases, func(i int, got runner.Result) {
			var signature string
			if got.Status == runner.Fail || got.Status == runner.Inconclusive {
				signature = got.Signature(cases[i].Operation, cases[i].ID)
			}
			onResult(i, Result{
				Operation: cases[i].Operation, Case: cases[i].ID, Level: Level(got.Level), Status: Status(got.Status),
				Finding: got.Finding, Exchanges: rest.Map(got.Exchanges, newExchange), Duration: got.Duration,
				Commands: got.Commands, Harm: Harm(got.Harm), Symptoms: got.Symptoms, Strict: options.Strict,
				ErrorStatus: got.ErrorStatus, ErrorType: got.ErrorType,
				Signature: signature, Prerequisite: got.Facts.Prerequisite, MissingField: got.Facts.IsMissing,
			})
		})
		r.Leftovers = slices.Compact(slices.Sorted(slices.Values(append(r.Leftovers, leftovers...))))
		if err != nil {
			r.Unreachable = err.Error()
		}
		r.Interrupted = ctx.Err() != nil
		return !r.Interrupted && r.Unreachable == ""
	}
	others := slices.DeleteFunc(slices.Clone(cases), options.selects)
	cases = slices.DeleteFunc(cases, func(c runner.Case) bool { return !options.selects(c) })
	r.Results = make([]Result, len(cases))
	options.OnStart(rest.Map(cases, runner.Case.Name))
	done := 0
	publish := func(result Result) {
		done++
		options.OnResult(options.Baseline.judge(result), done, len(r.Results))
	}
	var maybeRepeated []int // failures that may duplicate those of other cases
	isComplete := runCases(cases, func(i int, result Result) {
		if r.Results[i] = result; result.Status == Fail && cases[i].Originals != nil {
			maybeRepeated = append(maybeRepeated, i)
		} else {
			publish(result)
		}
	})
	// Go in order: a case precedes the variant that explains it, which may itself be skipped.
	for _, i := range slices.Sorted(slices.Values(maybeRepeated)) {
		r.skipRepeated(&r.Results[i], cases[i].Originals)
		publish(r.Results[i])
	}
	if due := slices.DeleteFunc(others, func(c runner.Case) bool { return c.IsDue == nil || !c.IsDue() }); isComplete && len(due) > 0 {
		isComplete = runCases(due, func(_ int, result Result) {
			r.Results = append(r.Results, result)
			publish(result)
		})
	}
	if isComplete {
		r.repeatUncertain(options, cases, runCases)
	}
	r.Duration = time.Since(started)
	options.Baseline.Apply(r)
}

// repeatUncertain reruns the cases whose result or cause may be a matter of chance.
func (r *Report) repeatUncertain(options Options, cases []runner.Case, run caseRunner) {
	if options.RepeatRaces {
		r.findRareFailures(cases, run)
	} else {
		r.confirmRaces(options.Baseline, cases, run)
	}
	if r.Suite == "" && r.Unreachable == "" && !r.Interrupted {
		r.confirmCauses(options.Baseline, cases, run)
	}
}

// skipRepeated marks a failed case as skipped if one of the originals failed with the same harm and
// error status. If the server accepted both requests, the failures may have different causes, so
// both are kept.
func (r *Report) skipRepeated(result *Result, originals []string) {
	for _, other := range r.Results {
		isAlike := other.Status == Fail && other.Harm == result.Harm && other.lastErrorStatus() == result.lastErrorStatus()
		if slices.Contains(originals, other.name()) && isAlike && result.lastErrorStatus() != 0 {
			*result = Result{
				Operation: result.Operation, Case: result.Case, Level: result.Level, Status: Skipped, Duration: result.Duration, Strict: result.Strict,
				Finding: "failed in the same way as " + other.name() + ", which tests the same field", Symptoms: []string{runner.Repeated},
			}
			return
		}
	}
}

// lastErrorStatus returns the status of the case's last response, or 0 if that was not an error.
func (r Result) lastErrorStatus() int {
	if n := len(r.Exchanges); n > 0 && r.Exchanges[n-1].Status >= http.StatusBadRequest {
		return r.Exchanges[n-1].Status
	}
	return 0
}

// connect fetches the tokens and the server's configuration.
func connect(ctx context.Context, t Target, o Options) (*rest.Client, error) {
	client, err := rest.Connect(ctx, rest.Target{
		URL: t.URL, Warehouse: t.Warehouse, Prefix: t.Prefix, ParentNamespace: t.ParentNamespace, Header: t.Header,
		Token: t.Token, NewToken: t.NewToken, SecondToken: t.SecondToken,
		OAuth: (*rest.OAuth)(t.OAuth), SecondOAuth: (*rest.OAuth)(t.SecondOAuth),
		SigV4: (*rest.SigV4)(t.SigV4), TLS: t.TLS, BaseLocation: t.BaseLocation,
	}, rest.Limits{Timeout: o.Timeout, WaitReady: o.WaitReady, Connections: 2 * (o.Duplicates + cmp.Or(o.Parallel, runner.MaxParallel))})
	if err != nil {
		client.Transport.CloseIdleConnections()
	}
	return client, err
}

// runError is returned when a run produces no report. Its message is escaped to plain text, because
// it may quote the server.
type runError struct{ cause error }

func (e runError) Error() string { return "conformance: " + render.PlainLines(e.cause.Error()) }

func (e runError) Unwrap() error { return e.cause }
