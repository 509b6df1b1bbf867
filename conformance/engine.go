package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/conformance/internal/enginerun"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Defaults of Engine.
const (
	DefaultEngineTimeout = 5 * time.Minute
	DefaultEngineDelay   = time.Minute
)

// Engine is a query engine to test. Its commands get the URL of the catalog, and the names of a
// namespace and a table, in the environment variables CONFORM_URL, CONFORM_NAMESPACE and
// CONFORM_TABLE.
type Engine struct {
	// Write is the command that creates the table and writes rows to it, with its arguments.
	Write []string
	// Check is a shell command that reads all rows of the table. The last line of its output is
	// the number of rows.
	Check string
	// Timeout is the time limit for a command. Default: DefaultEngineTimeout.
	Timeout time.Duration
	// Delay is the delay of the response in the run with the fault "delay". It must be longer than
	// the engine's time limit for a response. Default: DefaultEngineDelay.
	Delay time.Duration
	// OnResult is called after each run. Optional.
	OnResult func(EngineResult)
}

// Outcome is the effect of a write command on the table.
type Outcome string

// Outcomes. Only WrittenOnce is correct.
const (
	WrittenOnce Outcome = "written once"
	// WrittenTwice means that the table has more rows than without faults.
	WrittenTwice Outcome = "written twice"
	// FailedAlthoughWritten means that the command failed, and the table has all rows.
	FailedAlthoughWritten Outcome = "reported as failed although written"
	// Lost means that rows are missing, although the catalog applied the commit.
	Lost Outcome = "lost"
	// Unreadable means that the engine or the catalog cannot read the table any more.
	Unreadable Outcome = "table unreadable"
	// NotTested means that there is no result, for example because the command sent no commit.
	NotTested Outcome = "not tested"
)

// Retry describes how the engine sent a commit again.
type Retry string

// Values of Retry.
const (
	NoRetry       Retry = "none"
	RetrySameKey  Retry = "same key"
	RetryOtherKey Retry = "other key"
	RetryNoKey    Retry = "no key"
	// RetryNewCommit means that the engine sent an additional commit, whose content differs from the
	// first commit.
	RetryNewCommit Retry = "new commit"
)

// engineFaults contains the fault of each run. The first run has no fault. In the other runs, the
// fault affects the response to the first commit that adds a snapshot.
var engineFaults = []struct {
	id, title string
	fault     clienttest.Fault
}{
	{"none", "no fault", clienttest.Fault{}},
	{"disconnect", "the connection breaks", clienttest.Fault{Kind: clienttest.DropResponse}},
	{"half", "half of the response", clienttest.Fault{Kind: clienttest.TruncateResponse}},
	{"500", "500", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 500}},
	{"502", "502", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 502}},
	{"503", "503", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 503}},
	{"503-retry-after", "503 with Retry-After", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 503, RetryAfter: "1"}},
	{"delay", "a long delay", clienttest.Fault{Kind: clienttest.DelayResponse}},
}

// RunEngine runs the write command once without a fault, and then once with each fault. It returns
// an error if the run without a fault fails. If ctx ends, it returns an incomplete report.
func RunEngine(ctx context.Context, target Target, engine Engine) (*EngineReport, error) {
	engine.Timeout = cmp.Or(engine.Timeout, DefaultEngineTimeout)
	engine.Delay = cmp.Or(engine.Delay, DefaultEngineDelay)
	options := Options{All: true}.withDefaults()
	started := time.Now()
	if err := errors.Join(target.validate(), engine.validate()); err != nil {
		return nil, runError{err}
	}
	client, err := connect(ctx, target, options)
	if err != nil {
		return nil, runError{err}
	}
	defer client.Transport.CloseIdleConnections()
	session := runner.NewSession(ctx, client, options.forRunner())
	report := &EngineReport{Catalog: client.URL, Write: engine.Write, Started: started.UTC()}
	err = report.runWithEachFault(engine, &enginerun.Engine{
		Write: engine.Write, Check: engine.Check, Timeout: engine.Timeout, Catalog: session, Namespace: session.CreateNamespace(nil),
	})
	report.Leftovers, report.Duration = session.CleanUp(), time.Since(started)
	if err != nil {
		return nil, runError{errors.Join(err, leftoversError(report.Leftovers))}
	}
	return report, nil
}

func (e Engine) validate() error {
	switch {
	case len(e.Write) == 0:
		return errors.New("the write command is missing")
	case strings.TrimSpace(e.Check) == "":
		return errors.New("the check command is missing")
	case e.Delay < 0:
		return fmt.Errorf("the delay of a response must not be negative: %v", e.Delay)
	case e.Timeout <= e.Delay:
		return fmt.Errorf("the time limit for a command, %v, must be longer than the delay of a response, %v", e.Timeout, e.Delay)
	}
	return nil
}

func leftoversError(leftovers []string) error {
	if len(leftovers) == 0 {
		return nil
	}
	return fmt.Errorf("not removed: %s", strings.Join(leftovers, "; "))
}

// runWithEachFault runs the write command with each fault, and adds the results to the report. It returns an
// error if the run without a fault fails.
func (r *EngineReport) runWithEachFault(engine Engine, e *enginerun.Engine) error {
	for _, f := range engineFaults {
		if e.Catalog.Err != nil {
			return e.Catalog.Err
		}
		if f.fault.Kind == clienttest.DelayResponse {
			f.fault.Delay = engine.Delay
		}
		started := time.Now()
		o, err := e.Run("t_"+strings.ReplaceAll(f.id, "-", "_"), enginerun.Scenario{Writes: 1, Append: 1}, f.fault)
		if e.Catalog.Ctx.Err() != nil {
			r.Interrupted = true
			return nil
		}
		if err != nil {
			return err
		}
		result := EngineResult{
			Fault: f.id, Title: f.title, Rows: o.Rows, Snapshots: o.Snapshots, Commits: convert(o.Commits, newExchange),
			Output: o.Output, Duration: time.Since(started), writeError: o.WriteError, checkError: o.CheckError,
		}
		result.setOutcome(r)
		if len(r.Results) == 0 && result.Outcome != WrittenOnce {
			return fmt.Errorf("the run without a fault fails: %s\n%s", result.Finding, result.Output)
		}
		r.Results = append(r.Results, result)
		if engine.OnResult != nil {
			engine.OnResult(result)
		}
	}
	return nil
}

// setOutcome sets Outcome, Retry and Finding. It compares the result with the run without a
// fault, which is the first result in the report.
func (r *EngineResult) setOutcome(report *EngineReport) {
	normal := r
	if len(report.Results) > 0 {
		normal = &report.Results[0]
	}
	r.Retry = classifyRetry(r.Commits, len(normal.Commits))
	applied := len(r.Commits) > 0 && r.Commits[0].Status/100 == 2
	switch {
	case len(r.Commits) == 0:
		r.Outcome, r.Finding = NotTested, "the write command sent no commit with a snapshot to CONFORM_URL"
		if r.writeError != nil {
			r.Finding += ": " + r.writeError.Error()
		}
	case !applied:
		r.Outcome, r.Finding = NotTested, "the catalog did not apply the commit: "+r.Commits[0].String()
	case r.Snapshots < 0:
		r.Outcome, r.Finding = Lost, "the catalog no longer has the table"
	case r.checkError != nil:
		r.Outcome, r.Finding = Unreadable, r.checkError.Error()
	case r.Rows < max(1, normal.Rows):
		r.Outcome, r.Finding = Lost, fmt.Sprintf("the table has %d rows, want %d", r.Rows, max(1, normal.Rows))
	case r.Rows > normal.Rows:
		r.Outcome, r.Finding = WrittenTwice, fmt.Sprintf("the table has %d rows, want %d", r.Rows, normal.Rows)
	case r.writeError != nil:
		r.Outcome, r.Finding = FailedAlthoughWritten, "the write command failed: "+r.writeError.Error()
	default:
		r.Outcome = WrittenOnce
		switch {
		case r.Snapshots > normal.Snapshots:
			r.Finding = fmt.Sprintf("the table has %d snapshots, want %d", r.Snapshots, normal.Snapshots)
		case r.Fault == "delay" && r.Retry == NoRetry:
			r.Finding = "the engine did not send the commit again, probably because it waited for the response"
		}
	}
}

// classifyRetry returns how the engine sent the first commit again. expected is the number of commits
// in the run without a fault.
func classifyRetry(commits []Exchange, expected int) Retry {
	for _, c := range commits {
		switch {
		case c.Note != enginerun.SentAgain:
			continue
		case c.Key == "":
			return RetryNoKey
		case c.Key == commits[0].Key:
			return RetrySameKey
		}
		return RetryOtherKey
	}
	if len(commits) > expected {
		return RetryNewCommit
	}
	return NoRetry
}
