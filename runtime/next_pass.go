package runtime

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// nextPass is the state that a request carries into another pass through the middleware. When a
// subrequest is postponed, its parent request returns through the middleware and then re-enters the
// server.
//
// A late commit's second check is valid only while the key is reserved. If that check is postponed,
// the request keeps its key, and its next pass through authentication serves as the check.
// Returning 503 instead would block all commits while the application's pool is full.

type nextPass struct {
	postponed []subrequest.Postponed
	body      []byte
	// key and caller are set if the request kept its key.
	key    *reservation.Kept
	caller subrequest.Caller
}

// prepareNextPass sends the postponed subrequest once the middleware has returned. It returns nil
// if there will be no next pass, in which case the client gets the 503. result may be nil.
func (x *exchange) prepareNextPass(result *middlewareResult) *nextPass {
	response := x.progress.response
	if !response.allowsNextPass(result) {
		x.keyForNextPass.Release()
		return nil
	}
	if x.keyForNextPass != nil {
		return &nextPass{postponed: response.previous.postponed, body: x.state.body, key: x.keyForNextPass, caller: &x.caller}
	}
	postponed, ok := x.subrequests().SendPostponed()
	if !ok {
		return nil
	}
	return &nextPass{postponed: postponed, body: x.state.body}
}

// request returns the request as it first entered the server, with an unread body and a new entry
// point.
func (p *nextPass) request(ctx context.Context, first *entry.Point) *http.Request {
	r := first.Request.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(p.body))
	r = entry.Mark(r, first.Server)
	entry.Of(r.Context()).IsProtected = first.IsProtected
	return r
}

// keptKeyRejectionError returns the response to send when middleware rejects the next pass with
// status. The first pass may have used up the caller's token or quota, so this is recorded to make
// the client's retry wait for its subrequest instead of postponing it.
func (p *nextPass) keptKeyRejectionError(status int) error {
	if status == http.StatusTooManyRequests {
		p.caller.NoteThrottled()
	} else if httpmsg.IsUnauthenticated(status) {
		p.caller.NoteUsedToken()
	}
	return waitedTooLongError()
}
