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

// Defaults for Engine.
const (
	DefaultEngineTimeout = 5 * time.Minute
	DefaultEngineDelay   = time.Minute
)

// Engine is a query engine under test. Its commands receive the catalog URL, namespace and table
// name in the CONFORM_URL, CONFORM_NAMESPACE and CONFORM_TABLE environment variables.
type Engine struct {
	// Write is the command, with arguments, that creates the table and writes rows to it. To test a
	// second append, it must either append twice or append again when the table already exists.
	Write []string
	// Check is a shell command that reads every row in the table and prints the row count on its
	// last line.
	Check string
	// Timeout is the time limit for a command. Default: DefaultEngineTimeout.
	Timeout time.Duration
	// Delay is how long the "delay" fault holds back the response. It must exceed the engine's
	// response timeout. Default: DefaultEngineDelay.
	Delay time.Duration
	// FirstAppendOnly skips the runs that inject faults into a second append.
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
	// Lost means that rows are missing, although the catalog applied the commit or the command
	// succeeded.
	Lost Outcome = "lost"
	// Unreadable means that the engine or the catalog can no longer read the table.
	Unreadable Outcome = "table unreadable"
	// NotTested means that there is no result, for example because the command sent no commit.
	NotTested Outcome = "not tested"
)

// Retry describes how the engine retried a commit.
type Retry string

// Values of Retry.
const (
	NoRetry       Retry = "none"
	RetrySameKey  Retry = "same key"
	RetryOtherKey Retry = "other key"
	RetryNoKey    Retry = "no key"
	// RetryNewCommit means that the engine sent an additional commit, whose content differs from
	// the first commit.
	RetryNewCommit Retry = "new commit"
)

// RunEngine runs the write command once without faults and once with each fault, then repeats these
// runs with the faults injected into the table's second append.
//
// It returns an error if the fault-free run fails, and a partial report if ctx is done first.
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
		return fmt.Errorf("the response delay must not be negative: %v", e.Delay)
	case e.Timeout <= e.Delay:
		return fmt.Errorf("the command timeout (%v) must be longer than the response delay (%v)", e.Timeout, e.Delay)
	}
	return nil
}

func leftoversError(leftovers []string) error {
	if len(leftovers) == 0 {
		return nil
	}
	return fmt.Errorf("not removed: %s", strings.Join(leftovers, "; "))
}
