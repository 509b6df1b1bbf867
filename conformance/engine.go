package conformance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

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
	// Write is the command that creates the table and writes rows to it, with its arguments. To test a second
	// append, the command must append twice, or append again if the table exists.
	Write []string
	// Check is a shell command that reads all rows of the table. The last line of its output is
	// the number of rows.
	Check string
	// Timeout is the time limit for a command. Default: DefaultEngineTimeout.
	Timeout time.Duration
	// Delay is the delay of the response in the run with the fault "delay". It must be longer than
	// the engine's time limit for a response. Default: DefaultEngineDelay.
	Delay time.Duration
	// FirstAppendOnly omits the runs that disturb a second append.
	FirstAppendOnly bool
	// OnResult is called after each run. Optional.
	OnResult func(EngineResult)
}

// Outcome is the effect of a write command on the table.
type Outcome string

// Outcomes. Only WrittenOnce and FailedNotWritten are correct.
const (
	WrittenOnce Outcome = "written once"
	// FailedNotWritten means that the commit did not reach the catalog, and the command failed.
	FailedNotWritten Outcome = "reported as failed and not written"
	// WrittenTwice means that the table has more rows than without faults.
	WrittenTwice Outcome = "written twice"
	// FailedAlthoughWritten means that the command failed, and the table has all rows.
	FailedAlthoughWritten Outcome = "reported as failed although written"
	// Lost means that rows are missing, although the catalog applied the commit or the command succeeded.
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

// RunEngine runs the write command once without a fault, and then once with each fault. It repeats these
// runs with the faults at the second append to the table.
//
// It returns an error if the run without a fault fails. If ctx ends, it returns an incomplete report.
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
	test := engineTest{engine: engine, report: report, commands: &enginerun.Engine{
		Write: engine.Write, Check: engine.Check, Timeout: engine.Timeout, Catalog: session, Namespace: session.CreateNamespace(nil),
	}}
	if err = test.run(); ctx.Err() != nil {
		report.Interrupted, err = true, nil
	}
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
