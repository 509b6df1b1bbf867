package runtime

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// subrequests returns the exchange's Sender, updated with the request's current state.
func (x *exchange) subrequests() *subrequest.Sender {
	request := x.g.describeForSubrequests(x.r, x.state)
	request.Caller = &x.caller
	request.Stage = x.progress.stage
	if response := x.progress.response; response != nil {
		request.Pass = subrequest.Pass{
			Response:    response,
			Sent:        x.entryPoint.Request,
			HasReadBody: x.state.bodyRead,
			BodySize:    len(x.state.body),
			Earlier:     response.previous.postponed,
		}
	}
	x.sender.Request = request
	return &x.sender
}

func (g *Guard) describeForSubrequests(r *http.Request, state *requestState) subrequest.Request {
	op := state.op
	return subrequest.Request{
		Server: &g.subrequests,
		HTTP:   r,
		Operation: subrequest.Operation{
			Method: op.Method, Path: op.Path, KeyHeader: op.KeyHeader, InvalidReads: op.InvalidReads, Iceberg: state.standard,
		},
		PathValues: state.pathValues,
		Position:   state.position,
	}
}

// IsGuardRequest reports whether the guard issued the request itself, such as a loadTable to check
// on a failed commit. Use it to exclude these requests from access logs, metrics and quotas. The
// marker lives in the context, so clients cannot forge it. The request carries a client's headers,
// so you must still authorize it.
func IsGuardRequest(ctx context.Context) bool { return entry.SubrequestOf(ctx) != nil }

// noteMissingRoute tells the guard that its subrequest's 400 only means that the server has no such
// route.
func noteMissingRoute(ctx context.Context) {
	if mark := entry.SubrequestOf(ctx); mark != nil {
		mark.HasNoRoute.Store(true)
	}
}

// answerAuthProbe reports whether r is a subrequest that only tests authentication. If so, it
// responds with 200 so that access logs have a status.
func (g *Guard) answerAuthProbe(w http.ResponseWriter, r *http.Request) bool {
	hasEnded := g.subrequests.EndsHere(r)
	if hasEnded {
		w.WriteHeader(http.StatusOK)
	}
	return hasEnded
}
