package runtime

import (
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// requestState is shared by the guard, the codecs and the handler of a request. It is in
// the request's context.
type requestState struct {
	endpoint
	pathValues []pathmatch.Value
	maxBody    int64
	position   entry.Position
	separators *separators.Table // of the guard
	// separatorSource belongs to the generated API. It is nil in Middleware, and if the API has no function for the configuration.
	separatorSource *separators.Source
	// router is the router around Middleware or behind it. It is nil if the guard knows none.
	router http.Handler
	// wrapper is set if Middleware serves the request. matched differs from op after servedOperations.prefer.
	wrapper *Guard
	matched *Operation
	failure *entry.Failure // nil if the router's handlers return no errors

	bodyRead bool
	body     []byte
	bodyErr  error

	sentKeys  []string // the values of Operation.KeyHeader, which a handler may remove from the request
	key       string   // set if the handler runs under a key
	takenOver bool

	response responseState // set by the handler, and cleared before it runs again
}

func (s *requestState) copyKeys(header http.Header) { s.sentKeys = header.Values(s.op.KeyHeader) }

// routeSubrequestsTo lets the guard's subrequests start at a router behind the middlewares, which has received r.
func (s *requestState) routeSubrequestsTo(router http.Handler, r *http.Request) {
	s.position.Inner = &entry.Point{Server: router, Request: r}
}

func (s *requestState) setPosition(p entry.Position) { s.position = p }

func (s *requestState) setKey(key string) { s.key = key }

func (s *requestState) setTakenOver(takenOver bool) { s.takenOver = takenOver }

func (s *requestState) setResponse(response responseState) { s.response = response }

func (s *requestState) setMaxBody(limit int64) { s.maxBody = limit }

// setBody makes readBody return body without reading the request.
func (s *requestState) setBody(body []byte) {
	s.bodyRead = true
	s.body = body
}

// forgetBody makes readBody read the request again.
func (s *requestState) forgetBody() {
	s.bodyRead = false
	s.body = nil
	s.bodyErr = nil
}

// readBody reads the body at the first call. Later calls return the same result.
func (s *requestState) readBody(r *http.Request) ([]byte, error) {
	if !s.bodyRead {
		s.bodyRead = true
		s.body, s.bodyErr = readLimited(r, s.maxBody, s.position.WrapsServer())
	}
	return s.body, s.bodyErr
}

// passErrorOn gives the router the handler's error in place of a response. A middleware
// before the guard may log that error, roll back because of it, or turn it into a response.
func (s *requestState) passErrorOn() { s.failure.IsPassedOn = true }

// returnToRouter gives the router an error in addition to the guard's response, so that a middleware can roll back.
func (s *requestState) returnToRouter(err error) { s.failure.Err = err }
