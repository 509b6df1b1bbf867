package runtime

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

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

// readBody reads the body on the first call, and returns the same result on later calls.
func (s *requestState) readBody(r *http.Request) ([]byte, error) {
	if !s.bodyRead {
		s.bodyRead = true
		s.body, s.bodyErr = readLimited(r, s.maxBody, s.position.WrapsServer())
	}
	return s.body, s.bodyErr
}

func readLimited(r *http.Request, limit int64, allowCoding bool) ([]byte, error) {
	if r.Body == nil || r.Body == http.NoBody || r.ContentLength == 0 {
		return nil, nil
	}
	if coding := httpmsg.ContentCoding(r.Header); coding != "" && !allowCoding {
		return nil, Errorf(http.StatusUnsupportedMediaType, "",
			"Request body has Content-Encoding %.100q, but must be sent unencoded", coding)
	}
	if r.ContentLength > limit {
		return nil, bodyTooLargeError(limit)
	}
	body, err := readAll(io.LimitReader(r.Body, limit+1), r.ContentLength)
	if err != nil {
		return nil, unreadableBodyError(r, err)
	}
	if int64(len(body)) > limit {
		return nil, bodyTooLargeError(limit)
	}
	return body, nil
}

// unreadableBodyError returns the response for an error from reading the request body. If
// middleware replaced the body, the status of its error is preserved.
func unreadableBodyError(r *http.Request, err error) error {
	if rejection, ok := errors.AsType[*Error](err); ok {
		return rejection
	}
	if maxBytes, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return bodyTooLargeError(maxBytes.Limit)
	}
	// For example, Echo's BodyLimit returns 413 for a chunked body.
	if status, _ := entry.RouterStatus(err); status != 0 {
		return routeError(r, err)
	}
	return &Error{Status: http.StatusBadRequest, Message: "Request body could not be read completely", Cause: err}
}

// readAll is like io.ReadAll, but copies less when the body has the announced length. The buffer
// grows in steps, so that a client can't tie up memory merely by announcing a large body.
func readAll(r io.Reader, announced int64) ([]byte, error) {
	const firstSize, growth = 32 << 10, 8
	var body []byte
	for int64(len(body)) <= announced {
		if len(body) == cap(body) {
			size := announced + 1 // the last Read needs room to report EOF
			for size > firstSize && size/growth > int64(len(body)) {
				size /= growth
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := r.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		if err == io.EOF {
			return body, nil
		}
		if err != nil {
			return nil, err
		}
	}
	// The length is unknown, or middleware replaced the body.
	return io.ReadAll(io.MultiReader(bytes.NewReader(body), r))
}

func bodyTooLargeError(limit int64) *Error {
	return Errorf(http.StatusRequestEntityTooLarge, "", "Request body is larger than %d bytes", limit)
}
