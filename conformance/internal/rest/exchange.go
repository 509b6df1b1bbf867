package rest

import (
	"fmt"
	"strings"
)

const maxRequestBody = 2000 // bytes in an Exchange

// Call is a request sent by Options.Via, together with its response.
type Call struct {
	Request  Request
	Options  SendOptions
	Response Response
}

// Exchange converts the call to its report form.
func (c Call) Exchange() Exchange {
	q, got := c.Request, c.Response
	e := Exchange{
		Method: q.Method, Path: c.Options.Via.Path(q), Key: strings.Join(c.Options.Keys, " | "), Note: c.Options.Note,
		Status: got.Status, RetryAfter: got.Header.Get("Retry-After"), Body: Excerpt(got.Body),
		RequestBody: Truncate(MaskSettings(string(q.EncodedBody())), maxRequestBody),
	}
	if got.Err != nil {
		e.Error = got.Err.Error()
	}
	return e
}

// Exchange is a request and its response, without credentials.
type Exchange struct {
	Method string
	Path   string
	// RequestBody is the beginning of the request body.
	RequestBody string
	// Key is the value of the Idempotency-Key header.
	Key string
	// Note describes how the request was sent, such as "invalid token".
	Note string
	// Status is 0 if there was no response.
	Status     int
	RetryAfter string
	// Body is the response body, possibly trimmed.
	Body  string
	Error string
}

// String formats the exchange as a single line.
func (e Exchange) String() string {
	text := e.Method + " " + e.Path
	if e.Key != "" {
		text += " key " + e.Key
	}
	if e.Note != "" {
		text += " (" + e.Note + ")"
	}
	if e.Error != "" {
		text += ": " + e.Error
	} else {
		text += fmt.Sprintf(": %d", e.Status)
	}
	if e.RetryAfter != "" {
		text += ", Retry-After " + e.RetryAfter
	}
	return strings.TrimSpace(text + " " + Truncate(e.Body, maxExcerpt))
}
