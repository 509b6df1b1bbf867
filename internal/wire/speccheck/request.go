package speccheck

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// CheckRequest returns the ways in which a request violates the spec. operationID must be a
// non-empty result of [Spec.FindOperation].
func (s *Spec) CheckRequest(operationID string, query url.Values, header http.Header, text []byte) (violations []Violation) {
	op := s.operations[operationID]
	for _, p := range op.parameters {
		place, texts := p.in+" "+p.name, query[p.name]
		if p.in == "header" {
			texts = header.Values(p.name)
		}
		if p.required && len(texts) == 0 {
			violations = append(violations, violation(place, missing)...)
		}
		for _, value := range texts {
			for _, v := range s.validate(p.schema, p.parse(value)) {
				v.Place = place
				violations = append(violations, v)
			}
		}
	}
	return append(violations, s.checkRequestBody(op, header, text)...)
}

func (s *Spec) checkRequestBody(op *operation, header http.Header, text []byte) []Violation {
	switch {
	case len(text) == 0 && op.needsBody:
		return violation("body", missing)
	case len(text) == 0:
		return nil
	case op.body == "":
		return violation("body", "the operation takes no request body")
	case mediaType(header) != op.bodyType:
		return checkMediaType(header, op.bodyType)
	case op.bodyType == jsonType:
		if body := decode(text); body != nil {
			return s.validate(op.body, body)
		}
		return violation("body", notJSON)
	}
	form, err := url.ParseQuery(string(text))
	if err != nil {
		return violation("body", "not a valid URL-encoded form")
	}
	body := Object{}
	for name := range form {
		body[name] = form.Get(name)
	}
	return s.validate(op.body, body)
}

type parameter struct {
	in, name         string
	required         bool
	jsonType, schema string
}

// parse converts text to the parameter's type. Invalid text stays a string, which the schema then
// rejects.
func (p parameter) parse(text string) any {
	switch p.jsonType {
	case "integer":
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return n
		}
	case "boolean":
		if text == "true" || text == "false" {
			return text == "true"
		}
	case "array":
		var elements []any
		for element := range strings.SplitSeq(text, ",") {
			elements = append(elements, strings.TrimSpace(element))
		}
		return elements
	}
	return text
}
