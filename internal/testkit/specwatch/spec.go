package specwatch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/routers"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/spec"
)

// specification is a parsed OpenAPI document.
type specification struct {
	document     *openapi3.T
	paths        []path           // paths with fixed segments come before paths with parameters
	errorContent openapi3.Content // of the error responses
}

type path struct {
	segments []string
	template string
	item     *openapi3.PathItem
}

var correctedSpec = sync.OnceValues(func() (*specification, error) { return newSpecification(corrections) })

// newSpecification parses the specification in folder spec, with corrections. kin-openapi can
// only read it after the repairs of the generator.
func newSpecification(corrections []correction) (*specification, error) {
	analysis, err := generator.Analyze(spec.Document(), generator.Config{
		Spec: "spec/rest-catalog-open-api.yaml", Header: "Idempotency-Key",
	})
	if err != nil {
		return nil, err
	}
	var original, repaired object
	if err := json.Unmarshal(analysis.Read.Root.JSON(), &original); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(analysis.Repaired.Root.JSON(), &repaired); err != nil {
		return nil, err
	}
	restoreConstants(repaired, original)
	// kin-openapi compiles the schemas of OpenAPI 3.1 for each request.
	repaired["openapi"] = "3.0.3"
	schema(repaired, "OAuthTokenRequest")["type"] = "object"
	for _, c := range corrections {
		c.apply(repaired)
	}
	text, err := json.Marshal(repaired)
	if err != nil {
		return nil, err
	}
	document, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return nil, fmt.Errorf("parsing the specification: %w", err)
	}
	s := &specification{document: document, errorContent: document.Components.Responses[errorResponse].Value.Content}
	for template, item := range document.Paths.Map() {
		for _, text := range []string{template, strings.Replace(template, "/{prefix}", "", 1)} {
			s.paths = append(s.paths, path{strings.Split(text, "/"), template, item})
		}
	}
	slices.SortFunc(s.paths, func(a, b path) int {
		return cmp.Or(slices.CompareFunc(a.segments, b.segments, compareSegments), strings.Compare(a.template, b.template))
	})
	return s, nil
}

// restoreConstants restores the constants and enumerations of schemas with a $ref. The generator's
// repairs remove them, because Go types cannot express them. It also replaces constants by
// enumerations for OpenAPI 3.0.
func restoreConstants(repaired, original any) {
	if items, ok := repaired.([]any); ok {
		originals, _ := original.([]any)
		for i := range min(len(items), len(originals)) {
			restoreConstants(items[i], originals[i])
		}
		return
	}
	node, _ := repaired.(object)
	source, _ := original.(object)
	if ref, ok := node["$ref"]; ok && (source["const"] != nil || source["enum"] != nil) {
		delete(node, "$ref")
		node["allOf"] = []any{object{"$ref": ref}}
		node["enum"] = source["enum"]
		node["const"] = source["const"]
	}
	if constant := node["const"]; constant != nil {
		node["enum"] = []any{constant}
	}
	delete(node, "const")
	for name, child := range node {
		restoreConstants(child, source[name])
	}
}

func compareSegments(a, b string) int {
	switch {
	case isParameter(a) == isParameter(b):
		return 0
	case isParameter(a):
		return 1
	}
	return -1
}

func isParameter(segment string) bool { return strings.HasPrefix(segment, "{") }

// findOperation returns the operation of a request and its path parameters, or nil.
func (s *specification) findOperation(r *http.Request) (*routers.Route, map[string]string) {
	segments := strings.Split(escapedPath(r), "/")
	for _, p := range s.paths {
		if op := p.item.GetOperation(r.Method); op != nil {
			if parameters := p.match(segments); parameters != nil {
				return &routers.Route{Spec: s.document, Path: p.template, PathItem: p.item, Method: r.Method, Operation: op}, parameters
			}
		}
	}
	return nil, nil
}

// match returns the parameters of a path, or nil if it does not match. The prefix is optional.
func (p path) match(segments []string) map[string]string {
	if len(segments) != len(p.segments) {
		return nil
	}
	parameters := map[string]string{"prefix": "none"}
	for i, want := range p.segments {
		if !isParameter(want) {
			if want != segments[i] {
				return nil
			}
			continue
		}
		value, err := url.QueryUnescape(segments[i]) // Iceberg's clients encode a space as +
		if err != nil || value == "" {
			return nil
		}
		parameters[strings.Trim(want, "{}")] = value
	}
	return parameters
}

// escapedPath returns the path as it is sent.
func escapedPath(r *http.Request) string {
	if path, ok := strings.CutPrefix(r.URL.Opaque, "//"+r.URL.Host); ok {
		return path
	}
	return r.URL.EscapedPath()
}
