// Package schema compares responses with the schemas of Iceberg's spec.
//
// Package specwatch does this for the project's own tests, and also checks requests. It needs the generator, which is
// too large for the programs of testers.
package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/runtime"
)

// Violation is a difference between a response and the spec.
type Violation struct {
	// Place is a JSON pointer, "body", "status" or "Content-Type".
	Place, Reason string
	// Minor is true if clients usually tolerate the violation.
	Minor bool
}

// Check returns the violations of a complete response to an operation.
func (s *Spec) Check(op *runtime.Operation, got rest.Response) []Violation {
	ref, declared := s.responses[op.ID][strconv.Itoa(got.Status)]
	if !declared && got.Status < http.StatusBadRequest {
		return []Violation{{"status", "the operation does not declare it", false}}
	}
	body := rest.DecodeJSON(got.Body)
	// Some operations declare errors without the wrapper, but the clients need it. Both forms are accepted there.
	if !declared || ref == bareError && member(body, "error") != nil {
		ref = wrappedError
	}
	isJSON := got.MediaType() == "application/json"
	switch {
	case ref == "" || op.Method == http.MethodHead:
		return nil
	case !isJSON && (got.Status == http.StatusBadRequest || !declared):
		return nil // the response of a middleware or a gateway
	case body == nil:
		return []Violation{{"body", "it is no JSON value", got.Status >= http.StatusInternalServerError}}
	}
	violations := s.checkBody(ref, body)
	if !isJSON {
		violations = append(violations, Violation{"Content-Type", fmt.Sprintf("got %q, want application/json", got.MediaType()), false})
	}
	if code, ok := member(body, "error")["code"].(json.Number); ok && !got.OK() && code.String() != strconv.Itoa(got.Status) {
		violations = append(violations, Violation{"/error/code", "it differs from the status", false})
	}
	for i := range violations {
		// The error page of a web server is no second fault, besides the 5xx that a case reports.
		violations[i].Minor = violations[i].Minor || got.Status >= http.StatusInternalServerError
	}
	return violations
}

// checkBody validates a body. If null in optional members is its only fault, the violations are minor.
func (s *Spec) checkBody(ref string, body any) []Violation {
	violations := s.validate(ref, body)
	if len(violations) == 0 {
		return nil
	}
	deleteNulls(body)
	if serious := s.validate(ref, body); len(serious) > 0 {
		return serious
	}
	for i := range violations {
		violations[i].Minor = true
	}
	return violations
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

func (s *Spec) validate(ref string, body any) (violations []Violation) {
	err, invalid := errors.AsType[*jsonschema.ValidationError](s.schemas[ref].Validate(body))
	if !invalid {
		return nil
	}
	for _, cause := range rootCauses(err) {
		pointer := ""
		for _, name := range cause.InstanceLocation {
			pointer += "/" + pointerEscaper.Replace(name)
		}
		if additional, ok := cause.ErrorKind.(*kind.AdditionalProperties); ok {
			slices.Sort(additional.Properties) // equal violations need equal texts
		}
		if required, ok := cause.ErrorKind.(*kind.Required); ok {
			for _, name := range required.Missing {
				violations = append(violations, Violation{Place: pointer + "/" + name, Reason: "it is required"})
			}
			continue
		}
		violations = append(violations, Violation{Place: cmp.Or(pointer, "body"), Reason: cause.BasicOutput().Error.String()})
	}
	return violations
}

// rootCauses returns the innermost errors. Of an anyOf, it follows only the alternative that fits best.
func rootCauses(err *jsonschema.ValidationError) []*jsonschema.ValidationError {
	if len(err.Causes) == 0 {
		return []*jsonschema.ValidationError{err}
	}
	var groups [][]*jsonschema.ValidationError
	for _, cause := range err.Causes {
		groups = append(groups, rootCauses(cause))
	}
	if _, ok := err.ErrorKind.(*kind.AnyOf); !ok {
		return slices.Concat(groups...)
	}
	// An alternative with another JSON type or another constant is not the one that the server meant.
	countMismatches := func(causes []*jsonschema.ValidationError) (n int) {
		for _, cause := range causes {
			depth := len(cause.InstanceLocation) - len(err.InstanceLocation)
			keywords := cause.ErrorKind.KeywordPath()
			if depth == 0 && slices.Contains(keywords, "type") || depth <= 1 && slices.Contains(keywords, "const") {
				n++
			}
		}
		return n
	}
	return slices.MinFunc(groups, func(a, b []*jsonschema.ValidationError) int {
		return cmp.Or(countMismatches(a)-countMismatches(b), len(a)-len(b))
	})
}

func deleteNulls(value any) {
	switch node := value.(type) {
	case []any:
		for _, child := range node {
			deleteNulls(child)
		}
	case map[string]any:
		maps.DeleteFunc(node, func(_ string, child any) bool { return child == nil })
		for _, child := range node {
			deleteNulls(child)
		}
	}
}
