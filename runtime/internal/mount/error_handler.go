package mount

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// This file asks the application's error handler which status to use for a function's error.

// Choose implements entry.ErrorHandler.
func (o *operationCall[C]) Choose(r *http.Request, err error) entry.Choice {
	recorded := o.runErrorHandler(r, err)
	if o.isOwn(r) {
		o.response.chosen = recorded
	}
	return recorded.choice()
}

var errProbe = errors.New("onceberg is probing which status the HTTPErrorHandler returns for an unknown error; " +
	"no request failed with this error")

// DefaultStatus implements entry.ErrorHandler. It caches the result, because the error handler may
// log every call.
func (o *operationCall[C]) DefaultStatus(r *http.Request) int {
	if known := o.api.defaultStatus.Load(); known != nil {
		return *known
	}
	status := o.runErrorHandler(r, errProbe).choice().Status
	if status != 0 { // some error handlers write nothing once the client has disconnected
		o.api.defaultStatus.Store(&status)
	}
	return status
}

// Record implements entry.ErrorHandler.
func (o *operationCall[C]) Record(r *http.Request, err error, isWrapped bool) {
	if o.isOwn(r) {
		o.response.err = err
		o.response.isWrapped = isWrapped
	}
}

// RecordOutage implements entry.ErrorHandler.
func (o *operationCall[C]) RecordOutage(r *http.Request) {
	if o.isOwn(r) {
		o.response.isOutage = true
	}
}

// OuterContext implements entry.ErrorHandler.
func (o *operationCall[C]) OuterContext() context.Context {
	if o.writer == nil {
		return o.Context
	}
	return o.writer.r.Context()
}

// isOwn reports whether r is a copy of the request that Echo routed. The context can't tell,
// because it is shared by the guard's subrequests and possibly by requests that a function sends to
// another handler.
func (o *operationCall[C]) isOwn(r *http.Request) bool { return r.URL == o.request.URL }

func (o *operationCall[C]) runErrorHandler(r *http.Request, err error) *recorder {
	router := o.api.router
	recorded := &recorder{header: http.Header{}}
	isOwn := o.isOwn(r)
	if isOwn {
		// The error handler may read the request ID from the response headers.
		recorded.header = o.response.Header().Clone()
		recorded.header.Del("Content-Encoding")
	} else if !runtime.IsGuardRequest(r.Context()) {
		return recorded
	}

	c := o.c
	// Subrequests, and functions behind timeout middleware, run on their own goroutines. Both can
	// outlive the request, after which Echo reuses its context.
	if !isOwn || o.Err() != nil {
		c = router.NewContext(r)
		for _, v := range o.values {
			c.Set(v.Name, v.Value)
		}
	}
	router.HandleError(c, recorded, err)
	return recorded
}

// recorder buffers the response of the application's error handler.
type recorder struct {
	header http.Header
	status int
	body   []byte
	direct *entry.Choice // see RecordChoice
}

func (r *recorder) Header() http.Header { return r.header }

func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
}

func (r *recorder) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	r.body = append(r.body, p[:min(len(p), maxHeldBody-len(r.body))]...)
	return len(p), nil
}

// Flush implements http.Flusher, without which Echo's Flush panics.
func (r *recorder) Flush() {}

func (r *recorder) choice() entry.Choice {
	choice := readError(r.header, r.body)
	choice.Status = r.status
	// A custom error format may have a type that Iceberg clients don't know.
	if !strings.HasSuffix(choice.Type, "Exception") {
		choice.Type = ""
	}
	if r.direct != nil {
		choice = *r.direct
	}
	if seconds, err := strconv.ParseUint(r.header.Get("Retry-After"), 10, 31); err == nil {
		choice.RetryAfter = time.Duration(seconds) * time.Second
	}
	return choice
}

// IsRecorder reports whether w was passed to an error handler only to capture the status for a
// function's error.
func IsRecorder(w http.ResponseWriter) bool {
	_, ok := findWriter[*recorder](w)
	return ok
}

// RecordChoice records the status of err as the error handler's choice. It returns false unless
// IsRecorder(w) is true. An adapter's HandleError calls it to avoid logging the error twice and
// mistaking a 404 for an unknown route.
func RecordChoice(w http.ResponseWriter, err error) bool {
	recorded, ok := findWriter[*recorder](w)
	if !ok {
		return false
	}
	status, message := entry.RouterStatus(err)
	recorded.direct = &entry.Choice{Status: status, Message: message}
	if own, _ := errors.AsType[*runtime.Error](err); own != nil {
		recorded.direct = &entry.Choice{Status: own.Status, Type: own.Type, Message: own.Message, RetryAfter: own.RetryAfter}
	}
	recorded.status = recorded.direct.Status
	return true
}
