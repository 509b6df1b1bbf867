package runner

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/wait"
)

const (
	maxCalls   = 400 // kept per session for the report
	maxBackoff = 2 * time.Second
)

// ErrBusy means that the server was still asking for a retry when the retry timeout expired.
var ErrBusy = errors.New("the server is still busy")

// Send sends a request, retrying for up to Options.RetryTimeout if the server is busy and a retry
// is safe. If no final response arrives, the case is inconclusive regardless of what it returns.
func (r *Session) Send(q rest.Request, o rest.SendOptions) rest.Response {
	return r.SendWithin(q, o, func() time.Duration { return r.Options.RetryTimeout })
}

// SendWithin is Send with a different retry timeout, which may change while the request is waiting.
func (r *Session) SendWithin(q rest.Request, o rest.SendOptions, timeout func() time.Duration) rest.Response {
	done := r.waitForSlot(o)
	defer done()
	started, mayBeApplied := time.Now(), false
	repeatable := q.IsRead() || o.Keys != nil
	for backoff := rest.MinPause; ; backoff = min(2*backoff, maxBackoff) {
		got := r.SendOnce(q, o)
		pause, retry := got.RetryAfter(time.Now())
		if !retry && got.IsThrottled() {
			pause, retry = backoff, repeatable || got.Status == http.StatusTooManyRequests
		}
		switch {
		case o.Disconnect, o.InvalidCredentials && got.IsStateUnknown():
			return got
		case retry && time.Since(started)+pause < timeout() && wait.For(r.Ctx, pause) == nil:
			mayBeApplied = mayBeApplied || !repeatable && got.Status >= http.StatusInternalServerError
			// A gateway may have rejected the new connection, not the request.
			o.SameConnection = true
			continue
		case retry:
			got.Err = fmt.Errorf("%w after %v", ErrBusy, timeout())
		}
		r.mu.Lock()
		switch {
		case retry, got.IsThrottled(), got.LacksToken() && !o.InvalidCredentials:
			r.undecided = cmp.Or(r.undecided, Transientf("a request got no final response: %v", got))
		case mayBeApplied && got.Refused():
			r.doubt = Transientf("a request returned 503, so it may have been applied before its retry returned %v", got)
		}
		r.mu.Unlock()
		return got
	}
}

// Decide makes the case's result count even though Send got no final response. The case must first
// have shown that the server was available and the token valid.
func (r *Session) Decide() { r.undecided = nil }

// Doubt returns an error if a rejected request may have been applied, in which case a failure
// proves nothing.
func (r *Session) Doubt() error { return r.doubt }

// Conclude returns the final outcome of a case that returned err.
func (r *Session) Conclude(err error) error {
	err = cmp.Or(r.loss, r.undecided, r.Err, err)
	if NewResult("", err).Status == Fail {
		return cmp.Or(r.doubt, err)
	}
	return err
}

// SendOnce is like Send, but doesn't retry once it has a response.
func (r *Session) SendOnce(q rest.Request, o rest.SendOptions) rest.Response {
	if err := cmp.Or(r.Err, context.Cause(r.Ctx)); err != nil {
		return rest.Response{Err: err}
	}
	o.Via = cmp.Or(o.Via, r.Client)
	q = o.Via.WithLocation(q, o)
	call := rest.Call{Request: q, Options: o, Response: r.sendAndRecover(q, o)}
	if r.OnResponse != nil {
		r.OnResponse(call)
	}
	r.record(call)
	return call.Response
}

// record saves a call for the report and tracks the objects that CleanUp must remove.
func (r *Session) record(call rest.Call) {
	q, got := call.Request, call.Response
	var table struct {
		File     string `json:"metadata-location"`
		Metadata struct {
			UUID string `json:"table-uuid"`
		} `json:"metadata"`
	}
	if bytes.Contains(got.Body, []byte(`"table-uuid"`)) {
		_ = json.Unmarshal(got.Body, &table) // other responses leave it empty
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Calls = append(r.Calls, call); len(r.Calls) > maxCalls {
		i := max(0, slices.IndexFunc(r.Calls[:maxCalls-maxExchanges], func(c rest.Call) bool { return c.Request.IsRead() }))
		r.Calls = slices.Delete(r.Calls, i, i+1)
	}
	r.noResponse = r.noResponse || got.Status == 0 && !call.Options.Disconnect
	r.forbidden = r.forbidden || got.Status == http.StatusForbidden
	r.mayHaveData = r.mayHaveData || q.Method == http.MethodPost && !got.Refused()
	r.hasNoViews = r.hasNoViews && (q.Method != http.MethodPost || !strings.Contains(q.Path, "view"))
	if !got.OK() {
		return
	}
	if table.File != "" && table.Metadata.UUID != "" {
		if r.metadataFiles == nil {
			r.metadataFiles = map[string]string{}
		}
		r.metadataFiles[table.Metadata.UUID] = table.File
	}
	if op := q.Operation(); op != nil {
		r.tablesDropped = r.tablesDropped || op.ID == "unregisterTable" || op.ID == "dropTable" && q.Query != rest.Purge
		if op.ID == "createNamespace" && !q.HasMember("namespace") {
			r.leftovers = append(r.leftovers, "a namespace without a name, if the server created one for an invalid request")
		}
	}
}
