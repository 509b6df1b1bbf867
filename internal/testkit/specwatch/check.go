package specwatch

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/wire/speccheck"
	"github.com/onceberg/onceberg/spec"
)

// maxBodySize is the size above which bodies aren't validated.
const maxBodySize = 1 << 20

// exchange is a request with its response.
type exchange struct {
	request                   *http.Request
	requestBody, responseBody []byte
	status                    int
	header                    http.Header
}

// violation describes how an exchange deviates from the spec.
type violation struct {
	operation string // the operationId
	part      string // "request" or "response"
	status    int
	pointer   string // see speccheck.Violation.Place
	reason    string
}

func (v violation) String() string {
	return fmt.Sprintf("%s, %s (status %d), %s: %s", v.operation, v.part, v.status, v.pointer, v.reason)
}

// specification is the Iceberg spec with corrections applied.
type specification struct{ *speccheck.Spec }

var correctedSpec = sync.OnceValues(func() (*specification, error) { return newSpecification(corrections) })

func newSpecification(corrections []correction) (*specification, error) {
	compiled, err := speccheck.New(spec.Document(), requireErrorWrapper, func(document object) {
		for _, c := range corrections {
			c.apply(document)
		}
	})
	return &specification{compiled}, err
}

// check returns an exchange's violations, regardless of severity. Under /v1, the server must reject
// requests that match no operation.
func (s *specification) check(x exchange) (violations []violation) {
	r, path := x.request, escapedPath(x.request)
	id := s.FindOperation(r.Method, path)
	if id == "" && (!strings.HasPrefix(path, "/v1/") || r.Method == http.MethodHead && x.status >= 400) {
		return nil
	}
	add := func(part string, body []byte, check func(body []byte) []speccheck.Violation) {
		isLarge := len(body) > maxBodySize
		if isLarge {
			body = nil
		}
		for _, v := range check(body) {
			if !isLarge || v.Place != "body" {
				violations = append(violations, violation{cmp.Or(id, "no operation"), part, x.status, v.Place, v.Constraint})
			}
		}
	}
	if id != "" && x.status/100 != 4 {
		add("request", x.requestBody, func(body []byte) []speccheck.Violation { return s.CheckRequest(id, r.URL.Query(), r.Header, body) })
	}
	add("response", x.responseBody, func(body []byte) []speccheck.Violation { return s.CheckResponse(id, x.status, x.header, body) })
	return violations
}

// escapedPath returns the request path as it appears on the wire.
func escapedPath(r *http.Request) string {
	if path, ok := strings.CutPrefix(r.URL.Opaque, "//"+r.URL.Host); ok {
		return path
	}
	return r.URL.EscapedPath()
}
