package runner

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const maxErrorType = 100 // bytes

// About names the wrong response. It returns o.
func (o *Outcome) About(wrong rest.Response) *Outcome {
	o.mark.Response = wrong
	return o
}

// Wantf describes the right response. It returns o.
func (o *Outcome) Wantf(format string, args ...any) *Outcome {
	o.mark.Expected = fmt.Sprintf(format, args...)
	return o
}

// WithMarkOf takes the wrong and the right response from the result of a part of the case. It returns o.
func (o *Outcome) WithMarkOf(r Result) *Outcome {
	o.mark = r.mark
	return o
}

// MarkByDefault names the wrong response of a failure that has none yet. It returns err.
func MarkByDefault(err error, wrong rest.Response) error {
	if o, ok := errors.AsType[*Outcome](err); ok && o.Status == Fail && !o.mark.IsSet() {
		o.mark.Response = wrong
	}
	return err
}

// wantedPart matches the part of a finding that states the right status or value.
var wantedPart = regexp.MustCompile(`; want (.+?)(?:\. [A-Z]|$)`)

// findMark returns the mark for the first response or failure among the arguments of a finding.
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

// addEvidence adds the requests of a case that has a problem. The title of the case describes the right
// behaviour, so it stands for the expected response if the finding has nothing more exact.
func (r *Result) addEvidence(calls []rest.Call, title string) {
	if wanted := wantedPart.FindStringSubmatch(r.Finding); wanted != nil {
		r.mark.Expected = cmp.Or(r.mark.Expected, wanted[1])
	}
	r.mark.Expected = cmp.Or(r.mark.Expected, title)
	r.Exchanges = rest.Exchanges(calls[max(0, len(calls)-maxExchanges):], r.Finding)
	r.Commands = rest.Commands(calls, r.mark)

	got := r.mark.Response
	if r.Status == Inconclusive {
		got = quotedError(calls, r.Finding)
	}
	if got.Status >= http.StatusBadRequest {
		r.ErrorStatus = got.Status
		r.ErrorType = rest.Truncate(got.ErrorType(), maxErrorType)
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
