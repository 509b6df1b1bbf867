// Package runner runs a suite's cases in parallel, each in its own namespaces, and cleans up
// afterward.
//
// Start with Run. A case sends its requests through a Session and returns an Outcome.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// ServerWide is the operation of cases that run once for the whole server.
const ServerWide = "server"

const (
	maxExchanges = 40 // in a result
	maxAttempts  = 4  // for a case throttled by the run's own concurrency
)

// Options configures a run. conformance.Options describes the fields.
type Options struct {
	All, Keep                  bool
	Duplicates, Parallel       int
	RetryTimeout, LifetimeWait time.Duration
	Seed                       uint64

	schedule *schedule // nil outside Run
}

// Description describes a case for reports. See conformance.Case for the fields.
type Description struct {
	ID, Title           string
	Level               Level
	Sentence, Source    string
	Server, SafeRetries bool
	Operation, Covers   string
}

// Link returns the URL of the source, or "".
func (d Description) Link() string { return sourceURL(d.Source) }

// Case is a runnable case for one operation.
type Case struct {
	Description // its Operation is an operationId or ServerWide
	// AfterOthers delays the case until all earlier cases have finished.
	AfterOthers bool
	// Alone keeps other cases from running at the same time.
	Alone bool
	// Pauses must be set if the case uses Session.Pause to wait for the other cases to finish, and
	// makes it start before them. A fixed-length pause doesn't need it.
	Pauses bool
	// IsLong marks a case that sends so many sequential requests that a late start would prolong
	// the run. It starts before the other cases, so it can't be combined with Alone or AfterOthers.
	IsLong bool
	// Originals names the cases that test the same field. This case is skipped if one of them fails
	// with the same harm and error status.
	Originals []string
	// IsDue, if set, reports whether other cases found something that this case must report even if
	// it wasn't selected.
	IsDue func() bool
	// Run returns nil if the case passes, and an *Outcome for a failed or skipped case. Any other
	// error makes the case inconclusive.
	Run func(*Session) error
}

// Name returns OPERATION/CASE.
func (c Case) Name() string { return c.Operation + "/" + c.ID }

// unreachableError means that the run stopped because the server no longer responds.
type unreachableError struct{ error }

// Run runs the cases, calling onResult with the index and result of each, from one goroutine at a
// time. It returns the objects that it couldn't remove, and the network error if the server became
// unreachable.
func Run(ctx context.Context, client *rest.Client, options Options, cases []Case, onResult func(int, Result)) (leftovers []string, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	name := newRunName()
	var roundTrip time.Duration
	if options.Parallel == 0 && len(cases) > 0 {
		roundTrip = client.MeasureRoundTrip(ctx)
	}
	options.schedule = &schedule{newPace(options.Parallel, roundTrip, client.Timeout()), make(chan struct{})}
	var mu sync.Mutex
	var mayHaveData bool
	runOnce := func(c Case, number, restarts int) (result Result, mustRestart bool) {
		session := &Session{Ctx: ctx, Client: client, Options: options, name: fmt.Sprintf("%s_%d", name, number), hasNoViews: true}
		session.setRestarts(restarts)
		result = session.runCase(c, stop)
		remaining := session.CleanUp()
		mu.Lock()
		defer mu.Unlock()
		leftovers = append(leftovers, remaining...)
		mayHaveData = mayHaveData || session.mayHaveData
		return result, session.hasLoss && result.Status == Inconclusive
	}
	runWithRestarts := func(i, attempt int) Result {
		for restarts := 0; ; restarts++ {
			round := restarts*maxAttempts + attempt
			result, mustRestart := runOnce(cases[i], round*len(cases)+i, restarts)
			if !mustRestart || restarts == maxRestarts {
				return result
			}
		}
	}
	options.schedule.runAll(cases, func(i int) {
		result := options.schedule.repeatAfterOverload(func(attempt int) Result { return runWithRestarts(i, attempt) })
		mu.Lock()
		defer mu.Unlock()
		onResult(i, result)
	})
	if unreachable, ok := errors.AsType[*unreachableError](context.Cause(ctx)); ok {
		err = unreachable.error
	} else if len(cases) > 0 && !options.Keep && ctx.Err() == nil {
		leftovers = append(leftovers, (&Session{Ctx: ctx, Client: client, Options: options, name: name, mayHaveData: mayHaveData}).findRemaining(leftovers)...)
	}
	slices.Sort(leftovers)
	return slices.Compact(leftovers), err
}

// runCase runs one case. It calls stop if the server is unreachable.
func (r *Session) runCase(c Case, stop context.CancelCauseFunc) Result {
	started := time.Now()
	err := r.skipReason(c)
	if err == nil {
		err = c.Run(r)
		if r.noResponse && r.Ctx.Err() == nil {
			if cause := r.Client.WaitForResponse(r.Ctx); cause != nil {
				stop(&unreachableError{cause})
			}
		}
		err = cmp.Or(r.skipReason(c), r.Conclude(err))
	}
	result := NewResult(c.Level, err)
	result.Duration = time.Since(started)
	if result.Status == Fail || result.Status == Inconclusive {
		result.addEvidence(r.Calls, c.Title)
	}
	if result.Status == Fail && DependsOnTiming(c.ID) {
		result.Symptoms = []string{result.failureSymptom()}
	}
	return result
}

// skipReason returns the reason why a case cannot run, or nil.
func (r *Session) skipReason(c Case) error {
	_, isUnreachable := errors.AsType[*unreachableError](context.Cause(r.Ctx))
	switch {
	case isUnreachable:
		return Skipf("the server is unreachable")
	case r.Ctx.Err() != nil:
		return Skipf("the run was interrupted")
	case c.Operation != ServerWide && r.RequireAdvertised(c.Operation) != nil:
		return Skipf("the server does not advertise the operation; --all tests it anyway")
	}
	return nil
}
