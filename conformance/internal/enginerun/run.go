// Package enginerun runs a query engine's commands behind a proxy that injects a fault into a
// commit or its response. The entry point is Engine.Run.
package enginerun

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	maxOutput = 2000            // bytes of a command's output in the report
	killDelay = 5 * time.Second // wait for output from a killed command's children
)

// javaFrames matches the lines "at ..." and "... 5 more" of Java stack traces.
var javaFrames = regexp.MustCompile(`(?m)^\s+(at .*\)|\.\.\. \d+ more)$\n?`)

// Engine holds an engine's commands and the namespace for its tables.
type Engine struct {
	Write     []string
	Check     string
	Timeout   time.Duration
	Catalog   *runner.Session
	Namespace string
}

// Scenario selects the commit to inject the fault into.
type Scenario struct {
	// Writes is the number of times to run the write command.
	Writes int
	// Append is the commit's 1-based position among those that add a snapshot.
	Append int
}

// Observation holds what was observed during a run. See conformance.EngineResult for the fields.
type Observation struct {
	Rows, Snapshots int
	// Commits begins with the commit that the scenario selects.
	Commits                []rest.Exchange
	Output                 string
	WriteError, CheckError error
}

type observerKey struct{}

// WithCommitObserver returns a context that makes Engine.Run call observe after recording each
// commit. This lets a fake engine abandon a delayed response without relying on a timeout. observe
// must not block.
func WithCommitObserver(ctx context.Context, observe func(table string)) context.Context {
	return context.WithValue(ctx, observerKey{}, observe)
}

// Run runs the write command on a new table while injecting fault, and then runs the check command.
func (e *Engine) Run(table string, scenario Scenario, fault clienttest.Fault) (o Observation, err error) {
	recorder, err := startRecorder(e.Catalog.Client, scenario.Append-1, func() {
		if observe, ok := e.Catalog.Ctx.Value(observerKey{}).(func(string)); ok {
			observe(table)
		}
	})
	if err != nil {
		return o, err
	}
	defer recorder.Close()
	var once sync.Once
	proxy, err := clienttest.NewProxy(recorder.URL, func(q *http.Request) (chosen clienttest.Fault) {
		if body, err := io.ReadAll(q.Body); err == nil && addsSnapshot(q, body) && recorder.isRecording() {
			once.Do(func() { chosen = fault })
			if chosen.Kind == clienttest.DropRequest || chosen.Kind == clienttest.RejectRequest {
				recorder.recordCommit(q, body, rest.Exchange{Error: Withheld})
			}
		}
		return chosen
	})
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, proxy.Close()) }()
	environment := append(os.Environ(), "CONFORM_URL="+proxy.URL, "CONFORM_NAMESPACE="+e.Namespace, "CONFORM_TABLE="+table)
	for n := 0; n < scenario.Writes && o.WriteError == nil; n++ {
		_, o.Output, o.WriteError = e.runCommand(environment, e.Write)
	}
	o.Commits = recorder.recordedCommits()
	output, outputEnd, err := e.runCommand(environment, []string{"sh", "-c", e.Check})
	if err == nil {
		lines := strings.Split(strings.TrimSpace(output), "\n")
		o.Rows, err = strconv.Atoi(strings.TrimSpace(lines[len(lines)-1]))
	}
	if err != nil {
		o.CheckError = fmt.Errorf("the check command failed: %w", err)
		o.Output = strings.TrimSpace(o.Output + "\n" + outputEnd)
	}
	err = e.countSnapshots(table, &o)
	return o, err
}

// countSnapshots sets o.Snapshots. If the catalog cannot load the table, it sets o.CheckError.
func (e *Engine) countSnapshots(table string, o *Observation) error {
	got := e.Catalog.Send(rest.Get(rest.Tables.Path(e.Namespace)+"/"+table), rest.SendOptions{})
	switch {
	case got.Status == 0:
		return fmt.Errorf("the catalog did not respond: %w", got.Err)
	case got.Status == http.StatusNotFound:
		o.Snapshots = -1
		return nil
	case !got.OK():
		o.CheckError = fmt.Errorf("the catalog could not load the table: %v", got)
		return nil
	}
	o.Snapshots = len(rest.AsList(got.Value("metadata", "snapshots")))
	return nil
}

// runCommand runs a command and returns its complete standard output. outputEnd is the tail of its
// standard error and output, for use in error messages.
func (e *Engine) runCommand(environment, args []string) (stdout, outputEnd string, err error) {
	ctx, cancel := context.WithTimeout(e.Catalog.Ctx, e.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	var out, errOut strings.Builder
	cmd.Env, cmd.WaitDelay, cmd.Stdout, cmd.Stderr = environment, killDelay, &out, &errOut
	err = cmd.Run()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("timed out after %v", e.Timeout)
	}
	all := strings.TrimSpace(javaFrames.ReplaceAllString(strings.ToValidUTF8(errOut.String()+out.String(), "?"), ""))
	all = rest.MaskSettings(e.Catalog.Client.MaskCredentials(all))
	return out.String(), all[max(0, len(all)-maxOutput):], err
}
