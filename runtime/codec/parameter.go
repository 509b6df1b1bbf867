package codec

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// The parameter locations, as they appear in messages.
const inPath, inQuery, inHeader, inCookie = "Path", "Query", "Header", "Cookie"

// Parameter is a request parameter. Required, Optional, OptionalList and Values read its value,
// and methods such as Split return a copy that deviates from OpenAPI's default style.
type Parameter struct {
	request   *Request
	in, name  string
	shape     *linkedShape
	separator string
	others    []string
	whole     []string // see SplitDecoded

	isJSON, exploded, encoded, reserved, allowsEmpty, splitsDecoded bool
}

// Check sets the shape that the value must have.
func (p Parameter) Check(shape string) Parameter {
	p.shape = p.request.checker.shape(shape)
	return p
}

// JSON declares that the value is JSON.
func (p Parameter) JSON() Parameter {
	p.isJSON = true
	return p
}

// Split declares that a single query entry holds all of a list's elements, or all of an object's
// names and values.
func (p Parameter) Split(separator string) Parameter {
	p.separator = separator
	return p
}

// SplitDecoded declares that %2C separates the elements of a list in the path or query, unless the
// list also has a plain comma, a space follows, it is part of one of the whole values, or a
// resulting element would be invalid.
func (p Parameter) SplitDecoded(whole ...string) Parameter {
	p.splitsDecoded = true
	p.whole = whole
	return p
}

// Exploded declares that each list element is a separate cookie, or each object property a separate
// query entry. others names the parameters whose entries don't belong to the object.
func (p Parameter) Exploded(others ...string) Parameter {
	p.exploded = true
	p.others = others
	return p
}

// Encoded keeps a path parameter or cookie percent-encoded, so that the function can split it.
func (p Parameter) Encoded() Parameter {
	p.encoded = true
	return p
}

// AllowReserved declares that "+" in the query is a plus sign rather than a space.
func (p Parameter) AllowReserved() Parameter {
	p.reserved = true
	return p
}

// AllowEmpty declares that a client may send an empty string, which counts as absent unless it is a
// valid value.
func (p Parameter) AllowEmpty() Parameter {
	p.allowsEmpty = true
	return p
}

// label names the parameter in messages, as in "Query parameter pageSize".
func (p *Parameter) label() string { return p.in + " parameter " + p.name }

// appendTexts appends the parameter's decoded values.
func (p *Parameter) appendTexts(texts []string, isList bool) []string {
	r := p.request.http
	switch p.in {
	case inPath:
		value, ok, err := runtime.PathValue(r.Context(), p.name)
		p.request.fail(err)
		switch {
		case !ok:
			return texts
		case p.encoded:
			value = runtime.RawPathValue(r.Context(), p.name)
		case isList:
			return append(texts, splitEncoded(runtime.RawPathValue(r.Context(), p.name), url.QueryUnescape)...)
		}
		return append(texts, value)
	case inQuery:
		return append(texts, p.queryTexts(isList)...)
	case inHeader:
		if fields := headerFields(r, p.name); len(fields) > 0 {
			joined := strings.Join(fields, ",") // RFC 9110 section 5.3
			if !isList {
				return append(texts, strings.TrimSpace(joined))
			}
			for element := range strings.SplitSeq(joined, ",") {
				texts = append(texts, strings.TrimSpace(element))
			}
		}
	case inCookie:
		for _, cookie := range r.CookiesNamed(p.name) {
			switch elements := splitEncoded(cookie.Value, url.PathUnescape); {
			case p.encoded:
				texts = append(texts, cookie.Value)
			case isList:
				texts = append(texts, elements...)
			default: // the commas belong to the value
				texts = append(texts, strings.Join(elements, ","))
			}
			if !p.exploded {
				break
			}
		}
	}
	return texts
}

// headerFields returns a header's values. It handles Host, which net/http stores separately.
func headerFields(r *http.Request, name string) []string {
	name = http.CanonicalHeaderKey(name)
	if name == "Host" && r.Host != "" {
		return []string{r.Host}
	}
	return r.Header[name]
}

func (p *Parameter) queryTexts(isList bool) []string {
	texts := p.query()[p.name]
	switch {
	case p.isEmptyParent(texts):
		return nil
	case !isList || len(texts) != 1 || p.separator == "":
		return texts
	}
	return p.split(texts[0], p.rawQuery())
}

// split returns the elements of a delimited list. encoded is the query or form that text came from.
func (p *Parameter) split(text, encoded string) []string {
	if p.separator != "," { // clients also encode the spaces and pipes between elements
		return strings.Split(text, p.separator)
	}
	for pair := range strings.SplitSeq(encoded, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if decoded, err := url.QueryUnescape(key); err == nil && decoded == p.name {
			return splitEncoded(value, url.QueryUnescape)
		}
	}
	return nil
}

// splitDecoded applies SplitDecoded to a list that has no plain comma, and is therefore one text.
func (p *Parameter) splitDecoded(texts []string, isList bool) (elements []string) {
	if !p.splitsDecoded || !isList || len(texts) != 1 {
		return texts
	}
	for rest := texts[0] + ","; rest != ""; {
		end := 0
		for rest[end] != ',' || strings.HasPrefix(rest[end:], ", ") {
			end++
		}
		for _, value := range p.whole {
			if strings.HasPrefix(rest, value+",") {
				end = max(end, len(value))
			}
		}
		if p.request.validator.checkTexts([]string{rest[:end]}, p.shape.orAny().items) != nil {
			return texts
		}
		elements = append(elements, rest[:end])
		rest = rest[end+1:]
	}
	return elements
}

func (p *Parameter) rawQuery() string {
	query := p.request.http.URL.RawQuery
	if p.request.allowsSemicolons {
		query = strings.ReplaceAll(query, ";", "%3B")
	}
	if p.reserved {
		query = strings.ReplaceAll(query, "+", "%2B")
	}
	return query
}

// query returns the parsed query.
func (p *Parameter) query() url.Values {
	canReuse := p.request.query != nil && !p.reserved
	if p.request.http.URL.RawQuery == "" || canReuse {
		return p.request.query
	}
	query, err := url.ParseQuery(p.rawQuery())
	if hasTooManyFields(p.rawQuery(), err) {
		p.request.fail(badRequest(err, "The query string has more than %d parameters", maxQueryFields))
	} else if err != nil {
		p.request.fail(badRequest(err, "The query string is malformed"))
	}
	if !p.reserved {
		p.request.query = query
	}
	return query
}

// splitEncoded splits a list at commas and then decodes the elements, which may contain %2C.
// Elements with invalid encoding are left as is.
func splitEncoded(list string, decode func(string) (string, error)) []string {
	elements := strings.Split(list, ",")
	for i, element := range elements {
		if decoded, err := decode(element); err == nil {
			elements[i] = decoded
		}
	}
	return elements
}
