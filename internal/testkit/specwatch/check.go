package specwatch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
)

// maxBodySize is the size of the largest body that is checked.
const maxBodySize = 1 << 20

// exchange is a request with its response.
type exchange struct {
	request                   *http.Request
	requestBody, responseBody []byte
	status                    int
	header                    http.Header
}

// violation is a difference between an exchange and the specification.
type violation struct {
	operation string // the operationId
	part      string // "request" or "response"
	status    int
	pointer   string // the place in the body, or "query page-size", "header ETag" or "status"
	reason    string
}

func (v violation) String() string {
	return fmt.Sprintf("%s, %s (status %d), %s: %s", v.operation, v.part, v.status, v.pointer, v.reason)
}

// check returns the violations of an exchange.
func (s *specification) check(x exchange) (violations []violation) {
	route, parameters := s.findOperation(x.request)
	if route == nil {
		return s.checkUnknownOperation(x)
	}
	op := route.Operation
	input := &openapi3filter.RequestValidationInput{
		Request: x.request.Clone(x.request.Context()), PathParams: parameters, Route: route,
		Options: &openapi3filter.Options{
			ExcludeRequestBody: isJSON(x.request.Header) && len(x.requestBody) > 0, ExcludeResponseBody: true,
			IncludeResponseStatus: true, SkipSettingDefaults: true, AuthenticationFunc: openapi3filter.NoopAuthenticationFunc,
		},
	}
	if x.status < 400 || x.status >= 500 {
		if err := checkRequest(input, x.requestBody); err != nil {
			violations = append(violations, newViolation(op.OperationID, "request", x.status, err))
		}
	}
	declared := op.Responses.Status(x.status)
	if declared == nil {
		return append(violations, violation{op.OperationID, "response", x.status, "status", "the operation does not declare it"})
	}
	err := openapi3filter.ValidateResponse(x.request.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: x.status, Header: x.header, Options: input.Options,
	})
	if err == nil && x.request.Method != http.MethodHead {
		err = checkJSON(declared.Value.Content, x.header, x.responseBody)
	}
	if err != nil {
		violations = append(violations, newViolation(op.OperationID, "response", x.status, err))
	}
	return violations
}

// checkRequest checks a request. It does not use openapi3filter for JSON bodies, because the time
// of that package doubles with each level of a recursive schema, such as a filter expression.
func checkRequest(input *openapi3filter.RequestValidationInput, body []byte) error {
	input.Request.Body, input.Request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	if err := openapi3filter.ValidateRequest(input.Request.Context(), input); err != nil || !input.Options.ExcludeRequestBody {
		return err
	}
	if input.Route.Operation.RequestBody == nil {
		return errors.New("the operation has no body")
	}
	return checkJSON(input.Route.Operation.RequestBody.Value.Content, input.Request.Header, body)
}

// checkUnknownOperation checks a request that belongs to no operation. Below /v1, the server must
// refuse it with an error in Iceberg's format.
func (s *specification) checkUnknownOperation(x exchange) []violation {
	switch {
	case !strings.HasPrefix(escapedPath(x.request), "/v1/"):
		return nil
	case x.status < 400:
		return []violation{{"no operation", "response", x.status, "status", "the request is not refused"}}
	case x.request.Method == http.MethodHead:
		return nil
	}
	if err := checkJSON(s.errorContent, x.header, x.responseBody); err != nil {
		return []violation{newViolation("no operation", "response", x.status, err)}
	}
	return nil
}

func isJSON(h http.Header) bool { return strings.Contains(h.Get("Content-Type"), "json") }

// checkJSON compares a body with its schema.
func checkJSON(content openapi3.Content, header http.Header, body []byte) error {
	if len(content) == 0 || len(body) > maxBodySize {
		return nil
	}
	media := content.Get(header.Get("Content-Type"))
	if media == nil {
		return fmt.Errorf("unexpected Content-Type %q", header.Get("Content-Type"))
	}
	if media.Schema == nil || !isJSON(header) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return fmt.Errorf("invalid JSON: %w", err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("text after the JSON value")
	}
	return media.Schema.Value.VisitJSON(value)
}

// newViolation converts an error of kin-openapi to a violation. It omits the values of the exchange.
func newViolation(operation, part string, status int, err error) violation {
	v := violation{operation, part, status, "/", err.Error()}
	var requestError *openapi3filter.RequestError
	if errors.As(err, &requestError) {
		v.reason = requestError.Reason
		if requestError.Parameter != nil {
			v.pointer = requestError.Parameter.In + " " + requestError.Parameter.Name
		}
	}
	var responseError *openapi3filter.ResponseError
	if errors.As(err, &responseError) {
		v.reason = responseError.Reason
	}
	var parseError *openapi3filter.ParseError
	if errors.As(err, &parseError) {
		v.reason += " " + parseError.Reason
	}
	var schemaError *openapi3.SchemaError
	if errors.As(err, &schemaError) {
		pointer, reason := innermostError(schemaError, "")
		v.reason = reason
		if requestError == nil || requestError.Parameter == nil {
			v.pointer = pointer
		}
	}
	v.reason = strings.Join(strings.Fields(v.reason), " ")
	return v
}

// innermostError returns the place and reason of the error that caused a schema error. parent is
// the place of the value that the schema describes.
func innermostError(err *openapi3.SchemaError, parent string) (pointer, reason string) {
	pointer = parent + "/" + strings.Join(err.JSONPointer(), "/")
	var cause *openapi3.SchemaError
	switch {
	case errors.As(selectedSchemaError(err), &cause):
		return innermostError(cause, strings.TrimSuffix(pointer, "/"))
	case errors.As(err.Origin, &cause):
		return innermostError(cause, parent)
	}
	return pointer, err.Reason
}

// selectedSchemaError returns the error of the schema that the discriminator of an anyOf selects.
func selectedSchemaError(err *openapi3.SchemaError) error {
	object, ok := err.Value.(map[string]any)
	if !ok || err.Schema == nil || err.Schema.Discriminator == nil || err.SchemaField != "anyOf" {
		return nil
	}
	name, _ := object[err.Schema.Discriminator.PropertyName].(string)
	for _, alternative := range err.Schema.AnyOf {
		if alternative.Ref == err.Schema.Discriminator.Mapping[name].Ref {
			return alternative.Value.VisitJSON(object)
		}
	}
	return nil
}
