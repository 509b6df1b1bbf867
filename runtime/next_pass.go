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

// If a subrequest is postponed, its request returns through the middlewares, and enters the server again for its next pass.
//
// The second check of a late commit counts only while the key is reserved. So if that check is postponed, the request keeps its
// key, and its next pass through the authentication is the check. A 503 in its place would stop all commits while the
// application's pool is full.

// nextPass has the values that a request takes into its next pass through the middlewares.
type nextPass struct {
	postponed []subrequest.Postponed
	body      []byte
	// key and caller are set if the request has kept its key.
	key    *reservation.Kept
	caller subrequest.Caller
}

// prepareNextPass runs when the middlewares have returned, and sends the postponed subrequest. It returns nil if
// there is no next pass, so that the client gets the 503. result may be nil.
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

// request returns the request as it has entered the server at first, with an unread body and a new entry point.
func (p *nextPass) request(ctx context.Context, first *entry.Point) *http.Request {
	r := first.Request.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(p.body))
	r = entry.Mark(r, first.Server)
	entry.Of(r.Context()).IsProtected = first.IsProtected
	return r
}

// keptKeyRejectionError returns the response if a middleware has refused the next pass with a status. The first pass may
// have used up the caller's token or quota, so the client's retry waits for its subrequest, and does not postpone it.
func (p *nextPass) keptKeyRejectionError(status int) error {
	if status == http.StatusTooManyRequests {
		p.caller.NoteThrottled()
	} else if httpmsg.IsUnauthenticated(status) {
		p.caller.NoteUsedToken()
	}
	return waitedTooLongError()
}
