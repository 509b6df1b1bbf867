package speccheck

import (
	"encoding/json"
	"maps"
	"net/http"
	"strconv"
)

// CheckResponse returns the ways in which a complete response violates the spec. For an unknown
// operationID, it expects an error in Iceberg's format.
func (s *Spec) CheckResponse(operationID string, status int, header http.Header, text []byte) []Violation {
	op := s.operations[operationID]
	if op == nil {
		op = &operation{responses: map[string]string{"4XX": wrappedError, "5XX": wrappedError}}
	}
	ref, exact := op.responses[strconv.Itoa(status)]
	declared := exact
	if !exact {
		ref, declared = op.responses[strconv.Itoa(status/100)+"XX"]
	}
	var violations []Violation
	if !declared {
		violations, ref = violation("status", "not declared for this operation"), wrappedError
		if status < http.StatusBadRequest {
			return violations
		}
		capSeverity(violations, Tolerated)
	}
	if ref == "" || op.method == http.MethodHead {
		return violations
	}
	violations = append(violations, s.checkContent(ref, status, header, text)...)
	switch {
	case mediaType(header) != jsonType && (status == http.StatusBadRequest || !exact):
		capSeverity(violations, Tolerated)
	case status >= http.StatusInternalServerError:
		capSeverity(violations, Minor) // don't count a web server's error page as a second bug
	}
	return violations
}

func (s *Spec) checkContent(ref string, status int, header http.Header, text []byte) []Violation {
	body := decode(text)
	if body == nil {
		return violation("body", notJSON)
	}
	// Some operations declare errors without the "error" wrapper, but clients need it, so accept
	// both forms there.
	if ref == bareError && Member(body, "error") != nil {
		ref = wrappedError
	}
	violations := append(s.checkBody(ref, body), checkMediaType(header, jsonType)...)
	if code, ok := Member(body, "error")["code"].(json.Number); ok && status/100 != 2 && code.String() != strconv.Itoa(status) {
		violations = append(violations, violation("/error/code", "does not match the HTTP status")...)
	}
	return violations
}

// checkBody validates a body. If its only problem is null in optional fields, the violations are
// minor.
func (s *Spec) checkBody(ref string, body any) []Violation {
	violations := s.validate(ref, body)
	if len(violations) == 0 {
		return nil
	}
	Walk(body, func(node Object) {
		maps.DeleteFunc(node, func(_ string, child any) bool { return child == nil })
	})
	if serious := s.validate(ref, body); len(serious) > 0 {
		return serious
	}
	capSeverity(violations, Minor)
	return violations
}

func capSeverity(violations []Violation, limit Severity) {
	for i := range violations {
		violations[i].Severity = min(violations[i].Severity, limit)
	}
}
