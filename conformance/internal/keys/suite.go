// Package keys contains the cases for the Idempotency-Key header.
package keys

import (
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

const noLifetime = "the server does not advertise " + rest.LifetimeField + ", so clients send no keys"

// Suite contains the state that the cases of one run share.
type Suite struct {
	// Pause is the shortest time before a late retry. Set it before the run.
	Pause time.Duration

	probes map[string]*sharedProbe // by operationId
}

// NewSuite returns a suite for one run.
func NewSuite() *Suite {
	s := &Suite{probes: map[string]*sharedProbe{}}
	for _, op := range generated.Operations {
		s.probes[op.ID] = &sharedProbe{}
	}
	return s
}

// Descriptions describes all cases, in the order of the report.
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
	c := runner.Case{Description: runner.Description{Operation: operation, ID: d.ID, Title: d.Title, Level: d.Level}, Run: func(session *runner.Session) error {
		if !d.Server && !session.Options.All && session.Client.Config.Lifetime == nil {
			return runner.Skipf(noLifetime)
		}
		r := &caseRun{Session: session, caseID: d.ID, operation: generated.FindOperation(operation), probes: s.probes, pause: s.Pause}
		return r.runDefinition(d)
	}}
	c.Pauses = d.ID == lateRetry
	if operation == "createView" {
		c.Level = runner.Quality // the specification does not declare the header there, but clients send it
	}
	return c
}

// IgnoresKey reports, after the run, whether the server executes retries of the operation again.
func (s *Suite) IgnoresKey(operation string) bool { return s.probes[operation].last.ignoresKey }

// Problem explains, after the run, why the operation fails even without a key. It returns "" if the operation works.
func (s *Suite) Problem(operation string) string { return s.probes[operation].last.problem() }

// caseRun is the execution of a case for an operation.
type caseRun struct {
	*runner.Session
	caseID    string
	pause     time.Duration                   // before a late retry
	operation *runtime.Operation              // nil for cases of the whole server
	probes    map[string]*sharedProbe         // by operationId, shared by all cases
	form      func(*caseRun) *preparedRequest // replaces the usual request of the operation; optional
}

// newKey returns a valid key.
func newKey() string { return uuid.Must(uuid.NewV7()).String() }
