package rest

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
)

// WrongNote follows the status in the command whose response is wrong. The expected response comes after it.
const WrongNote = " <- WRONG, expected: "

// lastSerial numbers the responses, so that a finding can refer to one of several equal ones.
var lastSerial atomic.Uint64

// Mark names the response that a finding is about. The zero value marks no response.
type Mark struct {
	Response Response
	// Expected describes the right response, such as "404".
	Expected string
}

// IsSet reports whether the mark has the result of a request that was sent.
func (m Mark) IsSet() bool { return m.Response.serial != 0 }

func (m Mark) isOn(c Call) bool { return m.IsSet() && c.Response.serial == m.Response.serial }

// comment returns the comment of the command for a call. It is one line, so no text of the server can become a command.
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

// ErrorType returns the type of an error, with or without the wrapper "error". It returns "" if there is none.
func (r Response) ErrorType() string { return cmp.Or(r.Field("error", "type"), r.Field("type")) }

// LastResponse returns the response of the last call, or the zero value.
func LastResponse(calls []Call) Response {
	if len(calls) == 0 {
		return Response{}
	}
	return calls[len(calls)-1].Response
}

// CallsUntil returns the calls up to the one with the response. It returns all calls if none has it.
func CallsUntil(calls []Call, last Response) []Call {
	if i := slices.IndexFunc(calls, Mark{Response: last}.isOn); i >= 0 {
		return calls[:i+1]
	}
	return calls
}
