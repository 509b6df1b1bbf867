package keys

import (
	"cmp"
	"errors"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/generated"
)

// CheckRetriesAfter sends each mutation with a key and undoes its effect. Then it calls change, which can restart nodes
// or replace the session's client. Afterwards the catalog must be unchanged, and the server must replay each retry.
// The text when describes the change, such as "after a restart".
func CheckRetriesAfter(session *runner.Session, when string, change func() error) error {
	if session.Client.Config.Lifetime == nil && !session.Options.All {
		return runner.Skipf(noLifetime)
	}
	r := &caseRun{Session: session, probes: NewSuite().probes}
	started := time.Now()
	attempts, err := r.sendAndUndoAll()
	if err != nil {
		return err
	}
	if err := change(); err != nil {
		return err
	}
	for _, f := range attempts {
		r.Calls = f.calls
		operation := f.request.Operation().ID
		if now := f.readState(); now != f.after {
			return runner.LostData.Failf("%s, acknowledged changes are missing. %s", when, describeChange(f.after, now))
		}
		got := r.Send(f.request, rest.WithKey(f.key))
		if lifetime := r.Client.Config.KeyLifetime(); lifetime > 0 && time.Since(started) >= lifetime {
			return errTooSlow
		}
		if err := cmp.Or(got.Err, checkUnchanged(f.mutation, f.after, "the retry of "+operation+" "+when, got)); err != nil {
			return err
		}
		if got.Status != f.response.Status {
			return runner.WrongStatus.Failf("the retry of %s %s gets %v; the first response was %v", operation, when, got, f.response).At(runner.Should)
		}
	}
	return nil
}

// undoneAttempt is a first attempt whose effect was undone, with all requests for it.
type undoneAttempt struct {
	*firstAttempt
	calls []rest.Call
}

func (r *caseRun) sendAndUndoAll() (attempts []undoneAttempt, err error) {
	for _, op := range generated.Operations {
		// The spec declares no key for createView.
		if preparations[op.ID] == nil || op.ID == "createView" || r.RequireAdvertised(op.ID) != nil || r.probeOperation(op.ID).err != nil {
			continue
		}
		r.operation, r.Calls = op, nil
		f, err := r.prepareAndSend()
		if err != nil {
			return nil, err
		}
		if f.undo != nil {
			f.undo()
			f.after = f.readState()
			attempts = append(attempts, undoneAttempt{f, r.Calls})
		}
	}
	if len(attempts) == 0 {
		return nil, errors.New("no mutation works, even without a key")
	}
	return attempts, r.Err
}
