package runner

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const maxErrorType = 100 // bytes

// About marks the incorrect response. It returns o.
func (o *Outcome) About(wrong rest.Response) *Outcome {
	o.mark.Response = wrong
	return o
}

// Wantf describes the expected response. It returns o.
func (o *Outcome) Wantf(format string, args ...any) *Outcome {
	o.mark.Expected = fmt.Sprintf(format, args...)
	return o
}

// WithMarkOf copies the marked response, the expected response and the facts from the result of one
// part of the case. It returns o.
func (o *Outcome) WithMarkOf(r Result) *Outcome {
	o.mark, o.facts = r.mark, r.Facts
	return o
}

// MarkByDefault marks wrong as the incorrect response if err is a failure with no mark yet. It
// returns err.
func MarkByDefault(err error, wrong rest.Response) error {
	if o, ok := errors.AsType[*Outcome](err); ok && o.Status == Fail && !o.mark.IsSet() {
		o.mark.Response = wrong
	}
	return err
}

// findMark returns the mark for the first response or outcome in args.
func findMark(args []any) rest.Mark {
	for _, arg := range args {
		switch arg := arg.(type) {
		case rest.Response:
			return rest.Mark{Response: arg}
		case *Outcome:
			return arg.mark
		}
	}
	return rest.Mark{}
}

// addEvidence attaches the requests of a failed or inconclusive case. The case's title describes
// the correct behavior, so it serves as the expected response unless the finding gives a more
// specific one.
func (r *Result) addEvidence(calls []rest.Call, title string) {
	r.mark.Expected = cmp.Or(r.mark.Expected, title)
	r.Exchanges = rest.Exchanges(calls[max(0, len(calls)-maxExchanges):], r.Finding)
	r.Commands = rest.Commands(calls, r.mark)

	switch {
	case r.Status == Fail:
		r.setError(r.mark.Response)
	case r.Facts.Prerequisite == "":
		r.setError(quotedError(calls, r.Finding))
	}
}

// setError records the response that the finding is about, if it is an error.
func (r *Result) setError(got rest.Response) {
	if got.Status >= http.StatusBadRequest {
		r.ErrorStatus = got.Status
		r.ErrorType = rest.Truncate(got.ErrorType(), maxErrorType)
		r.errorMessage = got.Field("error", "message")
	}
}

// quotedError returns the last error response that a finding quotes, or the zero value.
func quotedError(calls []rest.Call, finding string) rest.Response {
	for _, c := range slices.Backward(calls) {
		if c.Response.Status >= http.StatusBadRequest && strings.Contains(finding, c.Response.String()) {
			return c.Response
		}
	}
	return rest.Response{}
}
