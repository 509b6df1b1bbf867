// Package keys contains the conformance cases for the Idempotency-Key header.
//
// Start with definitions.go, which lists the cases. operations.go prepares the request for each
// operation, and crossing.go combines kinds of first attempts with the events that can precede a
// retry.
package keys

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

const (
	noLifetime = "the server does not advertise " + rest.LifetimeField + ", so clients send no keys"
	needsAll   = "needs --all, because " + noLifetime
)

// Suite holds the state shared by the cases of one run.
type Suite struct {
	// Pause is the minimum delay before a late retry. It must be set before the run.
	Pause time.Duration

	probes map[string]*sharedProbe // by operationId

	hasStuckKey     atomic.Bool // a case proved that a key stays busy forever
	hasWaitedInVain atomic.Bool // retries of an applied request got a 5xx for the whole timeout
	hasUnsharedKeys atomic.Bool // a probe saw a retry executed only on a new connection
	losesRecords    atomic.Bool // the same kind of retry was both replayed and executed

	checkRecomputation   sync.Once
	recomputesProperties bool
}

// NewSuite returns a suite for one run.
func NewSuite() *Suite {
	s := &Suite{probes: map[string]*sharedProbe{}}
	for _, op := range generated.Operations {
		s.probes[op.ID] = &sharedProbe{}
	}
	return s
}

// Descriptions describes all cases in report order.
func Descriptions() []runner.Description {
	return rest.Map(definitions, func(d *definition) runner.Description { return d.Description })
}

// Cases returns all cases for all operations that accept a key.
func (s *Suite) Cases() (cases []runner.Case) {
	for _, d := range definitions {
		if d.Server {
			cases = append(cases, s.newCase(runner.ServerWide, d))
		}
	}
	for _, op := range generated.Operations {
		for _, d := range definitions {
			if op.Idempotent && !d.Server {
				cases = append(cases, s.newCase(op.ID, d))
			}
		}
	}
	return cases
}

func (s *Suite) newCase(operation string, d *definition) runner.Case {
	c := runner.Case{Operation: operation, ID: d.ID, Title: d.Title, Level: d.Level, Run: func(session *runner.Session) error {
		if !d.Server && !session.Options.All && session.Client.Config.Lifetime == nil {
			return runner.Skipf(needsAll)
		}
		return s.newRun(session, d.ID, generated.FindOperation(operation)).runDefinition(d)
	}}
	c.Pauses = d.ID == lateRetry
	c.IsLong = d.ID == "forms" && (operation == "updateTable" || operation == "commitTransaction")
	if operation == "createView" {
		c.Level = runner.Quality // the spec doesn't declare the header here, but clients send it
	}
	if IsScan(operation) && c.Level == runner.Must {
		c.Level = runner.Should // the spec declares the header here, but promises keys only for mutations
	}
	return c
}

// IgnoresKey reports whether the server re-executes retries of the operation. Call it after the
// run.
func (s *Suite) IgnoresKey(operation string) bool {
	p := s.probes[operation]
	return (p.last.ignoresKey || p.scanIgnoresKey) && s.RootCause(runner.SecondEffect) == runner.SecondEffect
}

// Problem explains why the operation fails even without a key, or returns "" if it works. Call it
// after the run.
func (s *Suite) Problem(operation string) string { return s.probes[operation].last.problem() }

// caseRun holds the state of one case running against one operation.
type caseRun struct {
	*runner.Session
	suite     *Suite
	caseID    string
	operation *runtime.Operation              // nil for a server-wide case until it selects an operation
	form      func(*caseRun) *preparedRequest // overrides the ordinary request; optional
	log       keyLog
	controls  int // calls of runControl, each of which needs its own namespaces
	// usesAnyOperation is true if the case took whichever operation honors keys. The harm of its
	// failure must not depend on that choice, or a baseline wouldn't match the next run.
	usesAnyOperation bool
}

func (s *Suite) newRun(session *runner.Session, caseID string, operation *runtime.Operation) *caseRun {
	r := &caseRun{Session: session, suite: s, caseID: caseID, operation: operation}
	session.OnResponse = r.log.noteResponse
	return r
}

// newKey returns a valid key.
func newKey() string { return uuid.Must(uuid.NewV7()).String() }
