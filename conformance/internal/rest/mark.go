package rest

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
)

// WrongNote separates the actual status from the expected response in the comment on the offending
// command.
const WrongNote = " <- WRONG, expected: "

// lastSerial numbers responses, so that a finding can single out one of several identical ones.
var lastSerial atomic.Uint64

// Mark identifies the response that a finding is about. The zero value marks none.
type Mark struct {
	Response Response
	// Expected describes the correct response, such as "404".
	Expected string
}

// IsSet reports whether the mark refers to a request that was actually sent.
func (m Mark) IsSet() bool { return m.Response.serial != 0 }

func (m Mark) isOn(c Call) bool { return m.IsSet() && c.Response.serial == m.Response.serial }

// comment returns the shell comment for a call's command. It is always a single line, so that text
// from the server can't become a command.
func (m Mark) comment(c Call) string {
	status := fmt.Sprintf("# %03d", c.Response.Status)
	if !m.isOn(c) {
		return status
	}
	if c.Response.IsLost() && c.Response.Status != 0 {
		return status + WrongNote + "a complete response" // the status may be the expected one
	}
	return status + WrongNote + oneLine(c.Options.Via.MaskCredentials(m.Expected), maxExcerpt)
}

// ErrorType returns the error type, with or without the "error" wrapper, or "" if there is none.
func (r Response) ErrorType() string { return cmp.Or(r.Field("error", "type"), r.Field("type")) }

// isIcebergError reports whether the body is an Iceberg error, with or without the "error" wrapper.
// A router's JSON error may have a type or a code, but not both.
func (r Response) isIcebergError() bool {
	return r.Field("error", "type") != "" || r.Field("type") != "" && r.Value("code") != nil
}

// LastResponse returns the response of the last call, or the zero value.
func LastResponse(calls []Call) Response {
	if len(calls) == 0 {
		return Response{}
	}
	return calls[len(calls)-1].Response
}

// CallsUntil returns the calls up to and including the one whose response is last, or all calls if
// there is no such call.
func CallsUntil(calls []Call, last Response) []Call {
	if i := slices.IndexFunc(calls, Mark{Response: last}.isOn); i >= 0 {
		return calls[:i+1]
	}
	return calls
}
