package codec

import (
	"bytes"
	"encoding/json"
	"mime"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
	textType = "text/plain"
)

// Body returns a request's required body, which must match the named shape and one of the media
// types. These may be ranges such as image/*, and default to application/json.
func (r *Request) Body[T any](shape string, mediaTypes ...string) T {
	var value T
	if c := r.Content(true, mediaTypes...); c.declared != "" {
		c.decode(shape, reflect.ValueOf(&value).Elem())
	}
	return value
}

// OptionalBody is like Body, but returns nil if the request has no body.
func (r *Request) OptionalBody[T any](shape string, mediaTypes ...string) *T {
	c := r.Content(false, mediaTypes...)
	return c.As[T](shape, c.declared)
}

// As returns the body if it has one of the media types, or else nil. It is for operations whose
// media types map to different Go types. Two fields with the same type and shape share one value,
// so the body is decoded only once.
func (c Content) As[T any](shape string, mediaTypes ...string) *T {
	if !c.hasType(mediaTypes) {
		return nil
	}
	if value, ok := c.request.decoded.(*T); ok && c.request.decodedShape == shape {
		return value
	}
	value := new(T)
	c.decode(shape, reflect.ValueOf(value).Elem())
	c.request.decoded = value
	c.request.decodedShape = shape
	return value
}

// Content is a request body that hasn't been decoded yet.
type Content struct {
	request   *Request
	text      []byte
	mediaType string // from the Content-Type header
	declared  string // the spec's matching media type; empty if there is no body
}

// hasType reports whether the body has one of the media types. If a range such as */* matched
// first, the body's exact media type also counts.
func (c Content) hasType(mediaTypes []string) bool {
	if c.declared == "" {
		return false
	}
	if slices.Contains(mediaTypes, c.declared) {
		return true
	}
	isExact := func(mediaType string) bool { return baseType(mediaType) == c.mediaType }
	return strings.Contains(c.declared, "*") && slices.ContainsFunc(mediaTypes, isExact)
}

// baseType returns a media type in lowercase, without parameters.
func baseType(mediaType string) string {
	base, _, _ := strings.Cut(mediaType, ";")
	return strings.ToLower(strings.TrimSpace(base))
}

// LastContent returns the body read by Body, OptionalBody or Content, so that a handler can decode
// it into a second field.
func (r *Request) LastContent() Content { return r.content }

// Content reads the body, which must have one of the media types (application/json by default).
func (r *Request) Content(required bool, mediaTypes ...string) Content {
	if r.err != nil {
		return Content{}
	}
	c := Content{request: r}
	if c.text, r.err = runtime.ReadBody(r.http); r.err != nil {
		return Content{}
	}
	if len(mediaTypes) == 0 {
		mediaTypes = []string{jsonType}
	}
	c.mediaType, c.declared = matchMediaType(r.http.Header.Get("Content-Type"), mediaTypes)
	// An empty text or form body is a valid value.
	if len(bytes.TrimSpace(c.text)) == 0 && (c.declared == "" || strings.HasSuffix(c.mediaType, "json")) {
		if required {
			r.fail(badRequest(nil, "Request body is required"))
		}
		return Content{}
	}
	r.content = c

	if c.declared == "" {
		unsupported := runtime.Errorf(http.StatusUnsupportedMediaType, "",
			"Request body must have Content-Type %s, not %q", strings.Join(mediaTypes, " or "), c.mediaType)
		unsupported.Cause = entry.ErrUnchecked
		r.fail(unsupported)
	}
	return c
}

// matchMediaType returns the media type in contentType and the candidate that matches it, or "".
// application/json also matches types such as application/vnd.iceberg+json. A missing Content-Type
// matches nothing, because a browser can send such a request cross-site.
func matchMediaType(contentType string, candidates []string) (mediaType, declared string) {
	if contentType == candidates[0] && (contentType == jsonType || contentType == formType) {
		return contentType, contentType
	}
	mediaType, parameters, err := mime.ParseMediaType(contentType)
	if err != nil {
		mediaType = strings.ToLower(strings.TrimSpace(contentType))
	}
	if selected := selectByParameters(mediaType, parameters, candidates); selected != "" {
		return mediaType, selected
	}
	for _, general := range []bool{false, true} {
		for _, candidate := range candidates {
			base := baseType(candidate)
			matches, _ := path.Match(base, mediaType)
			isKindOfJSON := general && base == jsonType && strings.HasSuffix(mediaType, "+json")
			if matches || isKindOfJSON {
				return mediaType, candidate
			}
		}
	}
	return mediaType, ""
}

// selectByParameters returns the candidate of a media type that shares the most parameters with the
// request, such as a version, or "" if none shares any. The charset doesn't count, and neither do
// parameters of text/plain, whose fields would hold unchecked bytes.
func selectByParameters(mediaType string, sent map[string]string, candidates []string) (selected string) {
	delete(sent, "charset")
	if len(sent) == 0 || mediaType == textType {
		return ""
	}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(candidate string) bool { return baseType(candidate) != mediaType })
	most := 0
	for _, candidate := range candidates {
		_, declared, _ := mime.ParseMediaType(candidate)
		shared := 0
		for name, value := range declared {
			if own, ok := sent[name]; ok && strings.EqualFold(own, value) {
				shared++
			} else if ok {
				shared -= len(declared)
			}
		}
		if shared > most && len(candidates) > 1 {
			selected = candidate
			most = shared
		}
	}
	return selected
}

// decode validates the body and stores it in dest. Bytes and raw JSON are not copied.
func (c Content) decode(shapeName string, dest reflect.Value) {
	shape := c.request.checker.shape(shapeName)
	contract, isIceberg := c.request.contract()
	if isIceberg {
		shape = c.request.checker.tolerant()[shapeName]
	}
	v := &c.request.validator
	isOpaque := false
	switch {
	case dest.Type() == reflect.TypeFor[[]byte]():
		isOpaque = !c.mayBeJSON()
		dest.SetBytes(c.text)
	case c.mediaType == formType:
		c.request.fail(c.request.decodeForm(utf8Form(c.text, c.request.http.Header.Get("Content-Type")), shape, dest))
	case dest.Type() == reflect.TypeFor[json.RawMessage]():
		dest.SetBytes(c.text)
		c.request.fail(invalidBody(v.check(c.text, shape)))
	case c.mediaType == textType && dest.Kind() == reflect.String:
		isOpaque = true
		dest.SetString(string(c.text))
		if shape != nil {
			c.request.fail(invalidBody(v.checkTexts([]string{dest.String()}, shape)))
		}
	case contract.IsCommit:
		c.request.fail(invalidBody(v.decodeCommit(c.text, shape, dest)))
	default:
		c.request.fail(invalidBody(v.decode(c.text, shape, dest)))
	}
	if c.request.err == nil {
		c.request.fail(checkContract(contract, c.text))
	}
	if c.request.err == nil && !isOpaque {
		c.request.fail(invalidBody(c.request.checkNames(c.text, shape)))
	}
}

// mayBeJSON reports whether the spec gives the function reason to parse the body as JSON. A range
// such as */* does so for any Content-Type, because a client must not be able to turn off the name
// checks by mislabeling its body.
func (c Content) mayBeJSON() bool {
	if slices.Contains(c.request.opaqueRanges, c.declared) {
		return false
	}
	if includesJSON, _ := path.Match(baseType(c.declared), jsonType); includesJSON {
		return true
	}
	_, subtype, _ := strings.Cut(c.mediaType, "/")
	return subtype == "json" || subtype == "x-json" || strings.HasSuffix(subtype, "+json")
}
