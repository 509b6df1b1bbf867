package codec

import (
	"bytes"
	"io"
	"maps"
	"math"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Functions receive some parameters and forms as strings and parse the numbers themselves.
// strconv.ParseFloat accepts NaN and Inf, which no schema allows, and NaN slips through range
// checks. This file rejects those values and nothing else.

func isFinite(number float64) bool { return !math.IsNaN(number) && !math.IsInf(number, 0) }

// isNaNOrInfinity reports whether strconv.ParseFloat parses text as NaN or infinity. It is false
// for 1e999, a valid number for which ParseFloat returns an error to the function.
func isNaNOrInfinity(text string) bool {
	number, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	return err == nil && !isFinite(number)
}

// CheckFiniteValues rejects the request if an object in the query has NaN or infinity where the
// named shape expects a number.
func (c *Checker) CheckFiniteValues(p Parameter, shape string) {
	p.shape = nil
	if err := checkFinite(p.Values(), p.name, c.shape(shape)); err != nil {
		p.request.fail(p.invalid(err))
	}
}

// CheckFiniteTexts is like CheckFiniteValues for a parameter that the function receives as a string
// or list of strings.
func (c *Checker) CheckFiniteTexts(p Parameter, shape string) {
	p.checkFiniteText(c.shape(shape))

	// A value may contain an encoded separator, so a function may also split before decoding.
	if p.in == inPath || p.in == inCookie {
		p.encoded = true
		p.checkFiniteText(c.shape(shape))
	}
}

// checkFiniteText splits the parameter, then decodes and checks the parts.
func (p *Parameter) checkFiniteText(shape *linkedShape) {
	text := strings.Join(p.appendTexts(nil, true), ",")
	var values url.Values
	if shape.notNull().types&JSONObject != 0 {
		values = splitProperties(text, p.name)
	} else {
		values = url.Values{"": strings.FieldsFunc(text, isOneOf(",;=."))} // neither half of 1.5 is NaN
	}
	if err := checkFinite(decodeParts(values), "", shape); err != nil {
		p.request.fail(p.invalid(err))
	}
}

// decodeParts percent-decodes names and values, and strips the quotes that a cookie may have.
func decodeParts(parts url.Values) url.Values {
	decode := func(part string) string {
		part = strings.Trim(part, `"`)
		if decoded, err := url.PathUnescape(part); err == nil {
			return decoded
		}
		return part
	}
	decoded := url.Values{}
	for name, texts := range parts {
		for _, text := range texts {
			decoded.Add(decode(name), decode(text))
		}
	}
	return decoded
}

// splitProperties returns the properties of an object in a path, header or cookie.
func splitProperties(text, parameter string) url.Values {
	separator := ","
	switch hasCommas := strings.Contains(text, ","); {
	case strings.HasPrefix(text, ";"+parameter+"=") && hasCommas: // matrix style, not exploded
		_, text, _ = strings.Cut(text, "=")
	case strings.HasPrefix(text, "."): // label style
		text = text[1:]
		if !hasCommas || isExploded(text) {
			separator = "."
		}
	}

	properties := url.Values{}
	if isExploded(text) {
		for pair := range strings.FieldsFuncSeq(text, isOneOf(separator+";")) {
			name, value, _ := strings.Cut(pair, "=")
			properties.Add(strings.TrimSpace(name), value)
		}
		return properties
	}
	step := 2
	if separator == "." { // a value may contain dots too, so each word may be a name
		step = 1
	}
	words := strings.Split(text, separator)
	for i := 1; i < len(words); i += step {
		properties.Add(strings.TrimSpace(words[i-1]), words[i])
	}
	return properties
}

// isExploded reports whether an object is serialized as a=1,b=2 rather than a,1,b,2.
func isExploded(text string) bool {
	first, _, _ := strings.Cut(text, ",")
	return strings.Contains(first, "=")
}

// CheckFiniteParts is like CheckFiniteValues for a multipart/form-data body. It ignores other
// bodies, and leaves a malformed form to the function.
func (c *Checker) CheckFiniteParts(body Content, shape string) {
	const maxNumberLength = 1 << 10
	if body.mediaType != "multipart/form-data" {
		return
	}
	_, parameters, _ := mime.ParseMediaType(body.request.http.Header.Get("Content-Type"))
	parts := multipart.NewReader(bytes.NewReader(body.text), parameters["boundary"])
	for body.request.err == nil {
		part, err := parts.NextPart()
		if err != nil {
			return
		}
		// If this read fails, so does the next call to NextPart.
		text, _ := io.ReadAll(io.LimitReader(part, maxNumberLength))
		body.request.fail(invalidBody(checkFinite(url.Values{part.FormName(): {string(text)}}, "", c.shape(shape))))
	}
}

// checkFinite checks query or form entries with keys such as range[min] or range.min. A key may
// start with the parameter's name.
func checkFinite(values url.Values, parameter string, shape *linkedShape) *shapeError {
	hasSuspectElement := func(text string) bool {
		return slices.ContainsFunc(strings.FieldsFunc(text, isOneOf(",| ")), isNaNOrInfinity)
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if !slices.ContainsFunc(values[key], hasSuspectElement) {
			continue
		}
		if strings.HasPrefix(key, parameter+"[") {
			key = strings.TrimPrefix(key, parameter)
		}
		path := []string{key}
		// A declared name may contain these characters.
		if shape.notNull().propertyIndex([]byte(key)) < 0 {
			path = strings.FieldsFunc(key, isOneOf("[]."))
		}
		if shape.needsNumberAt(path) {
			slices.Reverse(path)
			return &shapeError{path: path, problem: "must be a finite number"}
		}
	}
	return nil
}

func isOneOf(characters string) func(rune) bool {
	return func(r rune) bool { return strings.ContainsRune(characters, r) }
}

// needsNumberAt reports whether the value at a path of property names and indexes can be a number
// but not a string.
func (s *linkedShape) needsNumberAt(path []string) bool {
	shapes := s.appendAlternatives(nil)
	for _, name := range path {
		shapes = alternativesAt(shapes, name)
	}
	allows := func(t JSONType) bool {
		return slices.ContainsFunc(shapes, func(shape *linkedShape) bool { return shape.types.allows(t) })
	}
	return allows(JSONInteger) && !allows(JSONString)
}

// alternativesAt returns the possible shapes of a property or index within any of shapes.
func alternativesAt(shapes []*linkedShape, name string) (inner []*linkedShape) {
	_, err := strconv.Atoi(name)
	isIndex := err == nil
	for _, shape := range shapes {
		switch i := shape.propertyIndex([]byte(name)); {
		case i >= 0:
			inner = shape.properties[i].shape.appendAlternatives(inner)
		case shape.items != nil && isIndex:
			inner = shape.items.appendAlternatives(inner)
		case shape.open:
			inner = shape.values.appendAlternatives(inner)
		}
	}
	return inner
}

// appendAlternatives appends a shape and its variants. It includes element shapes, because a key
// may omit the index.
func (s *linkedShape) appendAlternatives(shapes []*linkedShape) []*linkedShape {
	s = s.notNull()
	if slices.Contains(shapes, s) {
		return shapes
	}
	shapes = append(shapes, s)
	for _, variant := range s.allVariants() {
		shapes = variant.appendAlternatives(shapes)
	}
	if s.types&JSONArray != 0 && s.anyOf == nil {
		shapes = s.items.appendAlternatives(shapes)
	}
	return shapes
}
