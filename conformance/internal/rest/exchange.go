package rest

import (
	"fmt"
	"strings"
)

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
	// Status is 0 without a response.
	Status     int
	RetryAfter string
	// Body is the beginning of the response body.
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
	return strings.TrimSpace(text + " " + e.Body)
}
