// Package lossless sends JSON through the models of a generated package.
package lossless

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Models are the Go types of a generated package, by the names of their schemas, and the package's shapes.
type Models struct {
	Subjects map[string]Subject
	Shapes   codec.Shapes
}

// Subject is a Go type under test. New returns a pointer to a new value. Shape is the shape of
// request bodies of this type. It is empty for types that only responses have.
type Subject struct {
	New   func() any
	Read  func(r *codec.Request, shape string) any // see Reader
	Shape string
	Funcs any // the struct of functions, for a union
}

// call is a line of input.
type call struct {
	Type string          `json:"type"`
	JSON json.RawMessage `json:"json"`
	// Inspect asks for an inspection instead of the response of a handler.
	Inspect bool `json:"inspect"`
}

// result is a line of output.
type result struct {
	JSON  json.RawMessage `json:"json,omitempty"`
	Error string          `json:"error,omitempty"`
}

// Exchange decodes and encodes each line of input as a server does, until the input ends.
func (m Models) Exchange(in io.Reader, out io.Writer) error {
	lines, encoder := bufio.NewReader(in), json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	handlers := map[string]*echoHandler{}
	for {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		var c call
		if err := json.Unmarshal(line, &c); err != nil {
			return err
		}
		if handlers[c.Type] == nil {
			handlers[c.Type] = newEchoHandler(m.Subjects[c.Type], m.Shapes)
		}
		text, err := handlers[c.Type].roundTrip(string(c.JSON))
		if c.Inspect {
			text, err = inspect(m.Subjects[c.Type], c.JSON)
		}
		r := result{JSON: text}
		if err != nil {
			r = result{Error: err.Error()}
		}
		if err := encoder.Encode(r); err != nil {
			return err
		}
	}
}

// echoHandler serves an operation that returns its request body.
type echoHandler struct {
	http.Handler
	body any // of the last request, decoded
}

// Reader returns a function that reads a request body into a new value of the pointer's type.
func Reader[T any](*T) func(*codec.Request, string) any {
	return func(r *codec.Request, shape string) any { return new(r.Body[T](shape)) }
}

func newEchoHandler(s Subject, shapes codec.Shapes) *echoHandler {
	h := &echoHandler{}
	checker := codec.CheckerFor(shapes)
	op := &runtime.Operation{ID: "echo", Method: http.MethodPost, Path: "/", Status: http.StatusOK}
	h.Handler = (*runtime.Guard)(nil).Handler(op, op.Path, func(w http.ResponseWriter, r *http.Request) error {
		request := codec.NewRequest(r, checker)
		if h.body = s.Read(request, s.Shape); request.Err() != nil {
			return request.Err()
		}
		return codec.Respond(w, r, op, h.body)
	})
	return h
}

func (h *echoHandler) roundTrip(text string) ([]byte, error) {
	request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(text))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	h.ServeHTTP(response, request)
	if response.Code != http.StatusOK {
		return nil, errors.New(response.Body.String())
	}
	return response.Body.Bytes(), checkNilLists(h.body)
}

// encode returns the JSON of the value behind a pointer.
func encode(value any) ([]byte, error) { return jsoncodec.Marshal(value) }
