package runtime

import (
	"context"
	"log/slog"
	"net/http"
)

// ReconcileResult tells whether a lost attempt was applied.
type ReconcileResult int

// The results of Config.Reconcile.
const (
	// ReconcileUnknown means that the attempt may have been applied. The request runs again,
	// unless Config.RefuseRerun prevents that. If it then fails, the client gets "commit state unknown".
	ReconcileUnknown ReconcileResult = iota
	// ReconcileNotApplied means that the attempt has made no change and never will. The
	// request runs as if it were the first.
	ReconcileNotApplied
	// ReconcileApplied means that the attempt was applied. The request does not run again. The
	// body that Config.Reconcile returns is recorded and sent. If it is nil although the
	// operation has a response body, the client gets "commit state unknown".
	ReconcileApplied
)

// runAfterLostAttempt runs a request after its earlier attempt was lost. onlyAttempt is true if
// Config.Reconcile has found that the earlier attempt was not applied.
func (k *keyedRequest) runAfterLostAttempt(ctx context.Context) (a *attempt, onlyAttempt bool) {
	result, body, response := k.reconcile(ctx)
	if result == ReconcileUnknown && k.refusesRerun(ctx) {
		return k.runHandler(ctx, func(http.ResponseWriter, *http.Request) error { return rerunRefusedError() }), false
	}
	if result != ReconcileApplied {
		k.state.takenOver = result == ReconcileUnknown
		a = k.runHandler(ctx, k.handler)
		if isSuccess(a.status) || !IsFinal(a.status) {
			return a, result == ReconcileNotApplied
		}
		// The lost attempt may have been applied in the meantime.
		result, body, response = k.reconcile(ctx)
	}
	if result != ReconcileApplied {
		return a, result == ReconcileNotApplied
	}
	k.logUnsentError(a)
	return k.runHandler(ctx, func(w http.ResponseWriter, r *http.Request) error {
		k.state.response = response
		if body == nil && (k.state.op.Status == 0 || bodyAllowed(k.state.op.Status)) {
			return stateUnknownError("An earlier attempt of this request was applied, but its response is lost", nil)
		}
		return writeBody(w, r, body)
	}), false
}

// reconcile calls Config.Reconcile. If that fails, the result is ReconcileUnknown. response has the
// headers and the summary that Config.Reconcile has set.
func (k *keyedRequest) reconcile(ctx context.Context) (result ReconcileResult, body any, response responseState) {
	if k.g.cfg.Reconcile == nil {
		return ReconcileUnknown, nil, response
	}
	k.state.response = response
	err := callHandler(func(http.ResponseWriter, *http.Request) (err error) {
		result, body, err = k.g.cfg.Reconcile(ctx, newRequest(k.r.WithContext(ctx), k.state))
		return err
	}, nil, nil)
	if err != nil {
		k.log().Error("could not find out whether a lost attempt was applied", slog.Any("cause", err))
		return ReconcileUnknown, nil, responseState{}
	}
	return result, body, k.state.response
}

// refusesRerun calls Config.RefuseRerun.
func (k *keyedRequest) refusesRerun(ctx context.Context) bool {
	refuse := k.g.cfg.RefuseRerun
	return refuse != nil && refuse(ctx, newRequest(k.r.WithContext(ctx), k.state))
}

func rerunRefusedError() error {
	return stateUnknownError("An earlier attempt of this request was lost and may have been applied; the request is not executed again", nil)
}
