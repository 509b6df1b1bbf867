package codec

import (
	"net/http"
	"net/url"
)

// Request reads the input of an operation. The functions that read from it return no error, so that a
// handler can read all fields in one expression. The handler calls Err afterwards.
type Request struct {
	http    *http.Request
	checker *Checker
	query   url.Values // nil until it is parsed
	content Content    // see LastContent
	err     error

	// decoded is the last result of BodyAs, which has the shape decodedShape.
	decoded      any
	decodedShape string

	allowsSemicolons bool
	opaqueRanges     []string
	inIcebergSpec    bool
}

// NewRequest returns a Request that finds the shapes of bodies and parameters in checker.
func NewRequest(r *http.Request, checker *Checker) *Request {
	return &Request{http: r, checker: checker}
}

// AllowSemicolons declares that ";" in the query belongs to a value, as it may if a parameter has allowReserved. Otherwise
// such a query is refused, because some proxies take ";" for a separator.
func (r *Request) AllowSemicolons() { r.allowsSemicolons = true }

// DeclareOpaque declares that the spec describes bodies in these media ranges, such as */*, as
// files. Their content is not inspected, even if it happens to be JSON.
func (r *Request) DeclareOpaque(mediaRanges ...string) { r.opaqueRanges = mediaRanges }

// DeclareIceberg declares that the operation belongs to Iceberg's spec or an extension of it,
// although its path has no {prefix}. It then gets the same name checks as an operation under
// {prefix}.
func (r *Request) DeclareIceberg() { r.inIcebergSpec = true }

// Err returns the error response for the first parameter or body that is missing or invalid, or nil.
func (r *Request) Err() error { return r.err }

// fail records an error if it is the first. err may be nil.
func (r *Request) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// Path returns a parameter in the path.
func (r *Request) Path(name string) Parameter { return Parameter{request: r, in: inPath, name: name} }

// Query returns a parameter in the query.
func (r *Request) Query(name string) Parameter { return Parameter{request: r, in: inQuery, name: name} }

// Header returns a parameter in a header.
func (r *Request) Header(name string) Parameter {
	return Parameter{request: r, in: inHeader, name: name}
}

// Cookie returns a parameter in a cookie.
func (r *Request) Cookie(name string) Parameter {
	return Parameter{request: r, in: inCookie, name: name}
}
