package conformance

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/conformance/internal/enginerun"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

type engineFault struct {
	id, title string
	fault     clienttest.Fault
}

// engineFaults lists the fault for each run, starting with the fault-free control run. Each fault
// affects one commit that adds a snapshot. Response faults come before request faults.
var engineFaults = []engineFault{
	{"none", "no fault", clienttest.Fault{}},
	{"disconnect", "connection closed", clienttest.Fault{Kind: clienttest.DropResponse}},
	{"half", "truncated response", clienttest.Fault{Kind: clienttest.TruncateResponse}},
	{"500", "500", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 500}},
	{"502", "502", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 502}},
	{"503", "503", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 503}},
	{"503-retry-after", "503 with Retry-After", clienttest.Fault{Kind: clienttest.ReplaceResponse, Status: 503, RetryAfter: "1"}},
	{"delay", "delayed response", clienttest.Fault{Kind: clienttest.DelayResponse}},
	{"unapplied-disconnect", "not applied: connection closed", clienttest.Fault{Kind: clienttest.DropRequest}},
	{"unapplied-502", "not applied: 502", clienttest.Fault{Kind: clienttest.RejectRequest, Status: 502}},
	{"unapplied-503", "not applied: 503", clienttest.Fault{Kind: clienttest.RejectRequest, Status: 503}},
	{"unapplied-503-retry-after", "not applied: 503 with Retry-After", clienttest.Fault{Kind: clienttest.RejectRequest, Status: 503, RetryAfter: "1"}},
}

// secondPrefix starts EngineResult.Fault in runs that inject the fault into the second append.
const secondPrefix = "second-"

// engineTest runs an engine's commands with each fault and adds the results to a report.
type engineTest struct {
	engine   Engine
	commands *enginerun.Engine
	report   *EngineReport
}

// run injects faults into the first append and then into the second. It returns an error if the
// first control run fails.
func (t *engineTest) run() error {
	scenario := enginerun.Scenario{Writes: 1, Append: 1}
	first, err := t.runWithFault(scenario, engineFaults[0], nil)
	if err != nil {
		return err
	}
	if first.Outcome != WrittenOnce {
		return fmt.Errorf("the control run, with no fault injected, failed: %s\n%s", first.Finding, first.Output)
	}
	if err = t.runWithEachFault(scenario, first); err != nil {
		return err
	}
	if t.engine.FirstAppendOnly {
		t.report.NoSecondAppend = "--first-append-only was set"
		return nil
	}
	// Unlike the first append, the second requires the branch to be at a specific snapshot.
	scenario.Append = 2
	if countApplied(first.Commits) < 2 {
		scenario.Writes = 2
	}
	second, err := t.runWithFault(scenario, engineFaults[0], nil)
	if err != nil {
		return err
	}
	if second.Outcome != WrittenOnce || scenario.Writes == 2 && second.Rows <= first.Rows {
		t.report.NoSecondAppend = "the write command failed or added no rows once the table existed; make it create the table only if it is missing"
		return nil
	}
	return t.runWithEachFault(scenario, second)
}

// runWithEachFault records the control run, normal, and then runs and records each fault.
func (t *engineTest) runWithEachFault(scenario enginerun.Scenario, normal EngineResult) error {
	t.addResult(normal)
	for _, f := range engineFaults[1:] {
		result, err := t.runWithFault(scenario, f, &normal)
		if err != nil {
			return err
		}
		t.addResult(result)
	}
	return nil
}

func (t *engineTest) addResult(r EngineResult) {
	t.report.Results = append(t.report.Results, r)
	if t.engine.OnResult != nil {
		t.engine.OnResult(r)
	}
}

// runWithFault runs the commands on a new table. normal is the result of the control run, or nil if
// this is the control run.
func (t *engineTest) runWithFault(scenario enginerun.Scenario, f engineFault, normal *EngineResult) (EngineResult, error) {
	if err := t.commands.Catalog.Err; err != nil {
		return EngineResult{}, err
	}
	if f.fault.Kind == clienttest.DelayResponse {
		f.fault.Delay = t.engine.Delay
	}
	if scenario.Append == 2 {
		f.id, f.title = secondPrefix+f.id, strings.Replace("second append: "+f.title, ": not applied", ", not applied", 1)
	}
	started := time.Now()
	o, err := t.commands.Run("t_"+strings.ReplaceAll(f.id, "-", "_"), scenario, f.fault)
	result := EngineResult{
		Fault: f.id, Title: f.title, Rows: o.Rows, Snapshots: o.Snapshots, Commits: rest.Map(o.Commits, newExchange),
		Output: o.Output, Duration: time.Since(started), writeError: o.WriteError, checkError: o.CheckError,
	}
	result.setOutcome(cmp.Or(normal, &result))
	return result, cmp.Or(t.commands.Catalog.Ctx.Err(), err)
}

// countApplied returns the number of successful commits, counting the first commit and its retries
// as one.
func countApplied(commits []Exchange) (n int) {
	hasFirst := false
	for i, c := range commits {
		isFirst := i == 0 || c.Note == enginerun.SentAgain
		if c.Status/100 == 2 && !(isFirst && hasFirst) {
			n, hasFirst = n+1, hasFirst || isFirst
		}
	}
	return n
}

// setOutcome sets Outcome, Retry and Finding by comparing r with the control run, normal.
func (r *EngineResult) setOutcome(normal *EngineResult) {
	r.Retry = classifyRetry(r.Commits, len(normal.Commits))
	applied := len(r.Commits) > 0 && r.Commits[0].Status/100 == 2
	isWithheld := len(r.Commits) > 0 && r.Commits[0].Error == enginerun.Withheld
	switch {
	case len(r.Commits) == 0:
		r.Outcome, r.Finding = NotTested, "the write command sent no commit with a snapshot to CONFORM_URL"
		if r.writeError != nil {
			r.Finding += ": " + r.writeError.Error()
		}
	case isWithheld && countApplied(r.Commits) == 0:
		r.setOutcomeWithoutCommit()
	case !applied && !isWithheld:
		r.Outcome, r.Finding = NotTested, "the catalog did not apply the commit: "+r.Commits[0].String()
	case r.Snapshots < 0:
		r.Outcome, r.Finding = Lost, "the table no longer existed"
	case r.checkError != nil:
		r.Outcome, r.Finding = Unreadable, r.checkError.Error()
	case r.writeError != nil && r.Rows > 0 && countApplied(r.Commits) < countApplied(normal.Commits):
		r.Outcome, r.Finding = FailedAlthoughWritten, "the write command failed before its last commit: "+r.writeError.Error()
	case r.Rows < max(1, normal.Rows):
		r.Outcome, r.Finding = Lost, fmt.Sprintf("the row count was %d; expected %d", r.Rows, max(1, normal.Rows))
	case r.Rows > normal.Rows:
		r.Outcome, r.Finding = WrittenTwice, fmt.Sprintf("the row count was %d; expected %d", r.Rows, normal.Rows)
	case r.writeError != nil:
		r.Outcome, r.Finding = FailedAlthoughWritten, "the write command failed: "+r.writeError.Error()
	default:
		r.Outcome = WrittenOnce
		switch {
		case r.Snapshots > normal.Snapshots:
			r.Finding = fmt.Sprintf("the table had %d snapshots; expected %d", r.Snapshots, normal.Snapshots)
		case strings.TrimPrefix(r.Fault, secondPrefix) == "delay" && r.Retry == NoRetry:
			r.Finding = "the engine did not retry the commit, probably because it waited for the response"
		}
	}
}

// setOutcomeWithoutCommit classifies a run in which no attempt of the commit was applied.
func (r *EngineResult) setOutcomeWithoutCommit() {
	switch {
	case r.writeError == nil:
		r.Outcome, r.Finding = Lost, "the write command succeeded, but the catalog did not apply its commit"
	case r.Snapshots >= 0 && r.checkError != nil:
		r.Outcome, r.Finding = Unreadable, r.checkError.Error()
	case r.Snapshots < 1 && strings.HasPrefix(r.Fault, secondPrefix):
		r.Outcome, r.Finding = Lost, "the first append was lost"
	default: // the table is missing if the commit would have created it
		r.Outcome = FailedNotWritten
	}
}

// classifyRetry determines how the engine retried the first commit. expected is the number of
// commits in the control run.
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
