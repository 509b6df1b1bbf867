package codec

import (
	"net/http"
	"net/url"
)

// Request reads an operation's input. The methods that read from it don't return errors, so that
// a handler can read all fields in one expression and then call Err.
type Request struct {
	http    *http.Request
	checker *Checker
	query   url.Values // nil until it is parsed
	content Content    // see LastContent
	err     error

	validator validator

	// decoded caches the last result of Content.As, whose shape is decodedShape.
	decoded      any
	decodedShape string

	allowsSemicolons bool
	opaqueRanges     []string
	formLists        []Parameter // see SplitField
	inIcebergSpec    bool
}

// NewRequest returns a Request that looks up body and parameter shapes in checker.
func NewRequest(r *http.Request, checker *Checker) *Request {
	return &Request{http: r, checker: checker}
}

// AllowSemicolons declares that ";" in the query is part of a value, as it can be for a parameter
// with allowReserved. Such a query is otherwise rejected, because some proxies treat ";" as a
// separator.
func (r *Request) AllowSemicolons() { r.allowsSemicolons = true }

// SplitField declares that a single form field holds all of a list's elements. Parameter.SplitDecoded
// describes encoded commas and whole.
func (r *Request) SplitField(name, separator string, whole ...string) {
	r.formLists = append(r.formLists, Parameter{name: name, separator: separator, splitsDecoded: separator == ",", whole: whole})
}

// DeclareOpaque declares that the spec describes bodies in these media ranges, such as */*, as
// files. Their content is not inspected, even if it happens to be JSON.
func (r *Request) DeclareOpaque(mediaRanges ...string) { r.opaqueRanges = mediaRanges }

// DeclareIceberg declares that the operation belongs to Iceberg's spec or an extension of it,
// although its path has no {prefix}. It then gets the same name checks as an operation under
// {prefix}.
func (r *Request) DeclareIceberg() { r.inIcebergSpec = true }

// Err returns the error response for the first missing or invalid parameter or body, or nil.
func (r *Request) Err() error { return r.err }

// fail records err, which may be nil, unless an error is already recorded.
func (r *Request) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// Path returns a path parameter.
func (r *Request) Path(name string) Parameter { return Parameter{request: r, in: inPath, name: name} }

// Query returns a query parameter.
func (r *Request) Query(name string) Parameter { return Parameter{request: r, in: inQuery, name: name} }

// Header returns a header parameter.
func (r *Request) Header(name string) Parameter {
	return Parameter{request: r, in: inHeader, name: name}
}

// Cookie returns a cookie parameter.
func (r *Request) Cookie(name string) Parameter {
	return Parameter{request: r, in: inCookie, name: name}
}
