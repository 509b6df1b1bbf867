package runtime

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Request is the request passed to Config.Authorize, Config.Reconcile and Config.Replay. It is
// valid only for the duration of the call.
type Request struct {
	// Operation is the requested operation.
	Operation *Operation
	// Principal identifies who sent the request. It is empty without authentication.
	Principal string

	http  *http.Request
	state *requestState
}

// HTTP returns the underlying HTTP request. Use Body to read its body.
func (r *Request) HTTP() *http.Request { return r.http }

// PathValue returns a path parameter, like the [PathValue] function. For a namespace, use
// NamespaceLevels.
func (r *Request) PathValue(name string) (value string, ok bool, err error) {
	return r.state.pathValue(name)
}

// RawPathValue returns an undecoded path parameter, like the [RawPathValue] function.
func (r *Request) RawPathValue(name string) string { return r.state.findPathValue(name).Raw }

// Query returns the first value of a query parameter, or an empty string.
func (r *Request) Query(name string) string { return r.http.URL.Query().Get(name) }

// Body returns the request body, which the caller must not modify. The handler can still read it.
// Body returns a 413 error if the body is too large, or a 415 if it has a content encoding.
//
// Take care when authorizing a name from the body: encoding/json matches field names in any letter
// case, while generated handlers use only the declared spelling. In Iceberg's spec and its
// extensions, handlers reject a body that has a name in two spellings. They don't reject
//
//   - a second spelling in a map, a raw JSON body, an object that declares additionalProperties, an
//     object nested more than two levels deep, or an operation of a non-Iceberg API,
//   - two spellings if the object declares both,
//   - an optional property that appears only in another spelling, which the function doesn't get, or
//   - a property of your own operation that is repeated in the same spelling.
//
// In those cases, check permissions in your function, on the decoded input.
func (r *Request) Body() ([]byte, error) { return r.state.readBody(r.http) }

// SetValue passes a value, such as a parsed body, from Config.Authorize to the handler, which
// retrieves it from its context by key; see context.WithValue.
func (r *Request) SetValue(key, value any) {
	r.http = r.http.WithContext(context.WithValue(r.http.Context(), key, value))
}

// NamespaceLevels returns the levels of the "namespace" path parameter, outermost first, or nil if
// the path has none. These are the same levels that a generated handler passes to its function.
//
// Use it instead of PathValue in authorization checks. When the server advertises a
// namespace-separator, a namespace can be spelled several ways, and PathValue returns whichever the
// client sent.
//
// After a restart, NamespaceLevels may call your GET /v1/config function to learn the separator. It
// returns a 503 error if that call fails, or a 400 if the encoding is invalid.
//
// NamespaceLevels is stricter with handwritten handlers, because they split namespaces themselves.
// A level that contains the separator is rejected with 400. A namespace containing symbols other
// than "_" and "-" gets 503 until the guard has seen the configuration for its prefix, which the
// guard requests both without a warehouse and with the prefix as the warehouse.
func (r *Request) NamespaceLevels() ([]string, error) {
	text, ok, err := r.PathValue("namespace")
	if !ok || err != nil {
		return nil, err
	}
	return r.levelsOf(separators.Namespace{Text: text, Segment: r.RawPathValue("namespace")})
}

// ParentLevels is like NamespaceLevels for the "parent" query parameter of listNamespaces. It
// returns nil for the top level and for other operations.
func (r *Request) ParentLevels() ([]string, error) {
	_, path := iceberg.SplitBase(r.Operation.Path) // the spec may omit or rename {prefix}
	if contract, _ := iceberg.ContractOf(r.Operation.Method, iceberg.BasePath+path); !contract.HasParent {
		return nil, nil
	}
	return r.levelsInQuery()
}

func (r *Request) levelsInQuery() ([]string, error) {
	query, err := url.ParseQuery(r.http.URL.RawQuery)
	if err != nil || len(query["parent"]) > 1 {
		return nil, Errorf(http.StatusBadRequest, "", "Query parameter parent is repeated, or the query string is malformed")
	}
	if query.Get("parent") == "" {
		return nil, nil
	}
	return r.levelsOf(separators.Namespace{Text: query.Get("parent")})
}

// Namespaces returns the levels of each namespace in the path, query or body of a request to
// Iceberg's API. Each has at least one level. It returns none for getConfig, getToken and a listing
// of the top level. Return its error from Config.Authorize; see NamespaceLevels and Body for the
// causes and for the limits with handwritten handlers.
//
// If it can't tell which namespaces a request uses, Namespaces returns a 403. That applies to
// registerTable and registerView, whose metadata file may belong to any namespace, and to your own
// operations without a "namespace" path parameter. For those with one, it also returns each list
// named "namespace" at any depth of a JSON body, as in a TableIdentifier. If such an operation names
// a namespace in any other way, check that yourself.
func (r *Request) Namespaces() ([][]string, error) {
	inPath, err := r.NamespaceLevels()
	if err != nil {
		return nil, err
	}

	id := r.Operation.ID
	standard := iceberg.ByID(id)
	own := r.state.rule() // also covers renamed and added operations
	hasEffect := func(effects ...iceberg.Effect) bool {
		return slices.Contains(effects, standard.Effect) || own != nil && slices.Contains(effects, own.Effect)
	}
	all := [][]string{inPath}
	switch {
	case id == "getConfig", id == "getToken":
		return nil, nil
	case id == "listNamespaces":
		var parent []string
		parent, err = r.levelsInQuery()
		all = append(all, parent)
	case standard.IsKnown() && !strings.Contains(standard.Path, "{namespace}"): // such as a rename
		all, err = r.appendNamespacesInBody(all)
	case len(inPath) == 0, hasEffect(iceberg.Register):
		err = Errorf(http.StatusForbidden, "", "Cannot determine which namespaces %s uses", id)
	case hasEffect(iceberg.Commit, iceberg.Replace, iceberg.Rename):
		all, err = r.appendNamespacesInBody(all)
	case !standard.IsKnown():
		var body []byte
		body, err = r.Body()
		all = appendNestedNamespaces(all, new(jsonread.NewLenient(body)))
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(levels []string) bool { return len(levels) == 0 }), nil
}

// appendNamespacesInBody appends the namespace of every name that an Iceberg request body can hold.
func (r *Request) appendNamespacesInBody(all [][]string) ([][]string, error) {
	var names struct {
		Namespace                       []string
		Identifier, Source, Destination iceberg.Identifier

		Changes []struct{ Identifier iceberg.Identifier } `json:"table-changes"`
	}
	body, err := r.Body()
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(body, &names); err != nil {
		return nil, &Error{Status: http.StatusBadRequest, Message: "Request body is not valid JSON, or has a malformed name", Cause: err}
	}
	all = append(all, names.Namespace, names.Identifier.Namespace, names.Source.Namespace, names.Destination.Namespace)
	for _, change := range names.Changes {
		all = append(all, change.Identifier.Namespace)
	}
	return all, nil
}

// appendNestedNamespaces reads a value, and appends each list named "namespace" in it.
func appendNestedNamespaces(all [][]string, r *jsonread.Reader) [][]string {
	switch r.Peek() {
	case '[':
		for more := r.Open(']'); more; more = r.More(']') {
			all = appendNestedNamespaces(all, r)
		}
	case '{':
		for more := r.Open('}'); more; more = r.More('}') {
			if jsonread.IsField(r.Name(), "namespace") && r.Peek() == '[' {
				var levels []string
				_ = json.Unmarshal(r.Value(), &levels) // a level of another type stays empty
				all = append(all, levels)
			} else {
				all = appendNestedNamespaces(all, r)
			}
		}
	default:
		r.Skip()
	}
	return all
}
