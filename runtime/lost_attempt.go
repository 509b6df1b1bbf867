package runtime

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"

	"github.com/onceberg/onceberg/commitcheck"
)

// ReconcileResult tells whether a lost attempt was applied.
type ReconcileResult int

// The results of Config.Reconcile.
const (
	// ReconcileUnknown means that the attempt may have been applied. The request runs again if that is
	// safe; see Config.RefuseRerun. If it then fails, the client gets "commit state unknown".
	ReconcileUnknown ReconcileResult = iota
	// ReconcileNotApplied means that the attempt has made no change and never will. The
	// request runs as if it were the first.
	ReconcileNotApplied
	// ReconcileApplied means that the attempt was applied. The request does not run again. The
	// body that Config.Reconcile returns is recorded and sent. If it is nil although the
	// operation has a response body, the client gets "commit state unknown".
	ReconcileApplied
)

// runAfterLostAttempt runs a request after its earlier attempt was lost. onlyAttempt is true if the
// earlier attempt was not applied and never will be.
func (k *keyedRequest) runAfterLostAttempt(ctx context.Context) (a *attempt, onlyAttempt bool) {
	found := k.findLostAttempt(ctx)
	switch {
	case found.success != nil:
		return found.success, false
	case found.state == commitcheck.NotApplied:
	case found.read == readFailed:
		return k.failedAttempt(ctx, unavailableError("An earlier attempt of this request was lost, and the catalog cannot be read", nil)), false
	case found.mustNotRun && k.g.cfg.RefuseRerun == nil || k.refusesRerun(ctx):
		return k.failedAttempt(ctx, rerunRefusedError()), false
	}
	k.state.takenOver = !found.isSuperseded
	if a = k.runHandler(ctx, k.handler); a.succeeded && !a.isSilent {
		return a, found.isSuperseded
	}
	if !isClientError(a.status) || !a.isFinal() {
		_, a = k.verify(ctx, a)
		return a, found.isSuperseded
	}
	// The lost attempt may have been applied in the meantime.
	if found = k.findLostAttempt(ctx); found.success != nil {
		k.logUnsentError(a)
		return found.success, false
	}
	return a, found.isSuperseded || found.state == commitcheck.NotApplied && a.status == http.StatusConflict && !found.mayStillApply
}

// findLostAttempt asks Config.Reconcile, and then the catalog, whether an earlier attempt was applied.
func (k *keyedRequest) findLostAttempt(ctx context.Context) finding {
	if k.g.cfg.Reconcile != nil && k.g.cfg.Authorize == nil { // the hook's response needs the same right as a replay
		_, path := k.objectPaths()
		if found := k.read(cmp.Or(path, namespacesPath)); found.result == readFailed || k.mayBeRefused(found) {
			return finding{read: found.result}
		}
	}
	result, body, response := k.reconcile(ctx)
	switch result {
	case ReconcileNotApplied:
		return finding{state: commitcheck.NotApplied, isSuperseded: true}
	case ReconcileApplied:
		return finding{state: commitcheck.Applied, success: k.whenDurable(ctx, k.runHandler(ctx, func(w http.ResponseWriter, r *http.Request) error {
			k.state.response = response
			if body == nil && (k.state.op.Status == 0 || bodyAllowed(k.state.op.Status)) {
				return stateUnknownError("An earlier attempt of this request was applied, but its response is lost", nil)
			}
			return writeBody(w, r, body)
		}))}
	}
	return k.inspect(ctx)
}

// reconcile calls Config.Reconcile. If that fails, the result is ReconcileUnknown. response has the
// headers and the summary that Config.Reconcile has set.
func (x *exchange) reconcile(ctx context.Context) (result ReconcileResult, body any, response responseState) {
	if x.g.cfg.Reconcile == nil {
		return ReconcileUnknown, nil, response
	}
	x.state.response = response
	err := callHandler(func(http.ResponseWriter, *http.Request) (err error) {
		result, body, err = x.g.cfg.Reconcile(ctx, newRequest(x.r.WithContext(ctx), x.state))
		return err
	}, nil, nil)
	if err != nil {
		x.g.cfg.Logger.Error("could not find out whether a lost attempt was applied", slog.String("operation", x.state.op.ID), slog.Any("cause", err))
		return ReconcileUnknown, nil, responseState{}
	}
	return result, body, x.state.response
}

// refusesRerun reports whether a request that may have been applied must not run again.
func (k *keyedRequest) refusesRerun(ctx context.Context) bool {
	switch {
	case k.g.cfg.RefuseRerun != nil:
		return k.g.cfg.RefuseRerun(ctx, newRequest(k.r.WithContext(ctx), k.state))
	case k.state.iceberg != "":
		return !k.mayRunAgain()
	case !k.wasLost && k.keyPredatesGuard(): // with Config.Volatile, this may also be a first request
		return false
	}
	// Code that earlier releases have generated has no CheckKey, and relies on the second run.
	return (k.state.outermost || k.state.op.CheckKey != nil) && k.g.cfg.Reconcile == nil && !k.g.cfg.isReadOnly(k.state.op)
}

func rerunRefusedError() error {
	return stateUnknownError("An earlier attempt of this request was lost and may have been applied; the request is not executed again", nil)
}
