package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

// Operation describes an operation of the spec. Generated code has a table of them,
// which must not be changed.
type Operation struct {
	// ID is the operationId.
	ID string
	// Method is the HTTP method, in upper case.
	Method string
	// Path is the path template, with parameters in braces.
	Path string
	// Status is the HTTP status of a success. Zero means 200.
	Status int
	// Idempotent is true if the operation accepts an idempotency key.
	Idempotent bool
	// KeyHeader is the name of the header with the key, in canonical form. It is empty if
	// Idempotent is false.
	KeyHeader string
	// KeyRequired is true if a request without a key is refused.
	KeyRequired bool
	// StateUnknown is true if, according to the spec, a response with status 500, 502 or 504
	// means "the state of the commit is unknown". Iceberg's clients keep their files then,
	// and send the request again after a 503.
	StateUnknown bool
	// OAuthErrors is true if errors have the form of RFC 6749 section 5.2 instead of
	// Iceberg's.
	OAuthErrors bool
	// Headers are the response headers that the spec declares, in canonical form and without
	// secrets. They are stored and replayed, as Content-Type, ETag and Location always are.
	Headers []string
	// Secrets are the fields of success responses that must not be stored.
	Secrets []Secret
	// StoredFields are names of members and headers, in any case, in which the guard does not look for further secrets such as
	// signed URLs. They have no effect on Secrets.
	StoredFields []string
	// FilterResponse returns a JSON response body without the properties that the spec marks as
	// writeOnly. It is nil if the responses have no such properties.
	FilterResponse func(status int, body []byte) []byte

	// Rule says what the operation does to a catalog. If it is nil, as in code that earlier releases have
	// generated, the guard recognises only the operations below /v1 or with Iceberg's IDs.
	Rule *Rule
	// InvalidReads has the path templates of GET operations that the guard cannot use to check the right to a replay,
	// because they require a parameter that this operation lacks. Their 400 counts as a missing route. After a 400
	// of any other read, the right is unknown, and the caller gets no stored body.
	InvalidReads []string

	// CheckKey returns an error if the spec does not allow a key. If it is nil, keys are UUIDs of
	// version 7, as in Iceberg's spec.
	CheckKey func(key string) error
	// Selectors are the headers and cookies that belong to the request, as its path and body do. With
	// other values, the same key gets a 422.
	Selectors []RequestField
	// Credentials are the fields of the spec's security schemes. They do not belong to the request.
	Credentials []RequestField
	// RequiresAuth is true if the spec allows no request without authentication.
	RequiresAuth bool
	// ErrorMediaType is the media type of the spec's error responses. With application/problem+json,
	// errors have the form of RFC 9457 instead of Iceberg's. For other forms, see Config.ErrorBody.
	ErrorMediaType string
}

// Rule describes the change that an operation makes. With it, the guard can load the object of a request, to find
// out whether a failed attempt was applied and whether a caller may see a replay.
//
// The generator writes the rules; the setting "rules" corrects them. A rule that is empty or invalid gets the
// strictest treatment, as the effect "unknown" without a load does: the request never runs again without proof, and
// only its first caller gets a replay, unless the nearest GET operation up the path refuses that caller.
type Rule struct {
	// Effect is "create", "register", "commit", "replace", "update", "set-properties", "rename", "drop", "plan",
	// "none" or "unknown".
	Effect string
	// Name says where a request has the name of its object: "path", "body", "source-and-destination" or "table-changes".
	Name string
	// Load is the path template of the GET operation that returns the object. It has the version and the base
	// path of Operation.Path. With the effect "unknown" it is optional, and serves only for replays.
	Load string
	// UUID is the member of the load's "metadata" that identifies the object, such as "function-uuid". Namespaces,
	// tables and views do not need it.
	UUID string
	// Returns lists the members of a success that the load returns too. "*" means that both have the same members.
	Returns []string
}

// RequestField is a header, a cookie, or an entry of the query.
type RequestField struct {
	// In is "header", "cookie" or "query".
	In   string
	Name string
}

// fieldsOf converts fields for the internal packages.
func fieldsOf(declared []RequestField) (fields []httpmsg.Field) {
	for _, field := range declared {
		fields = append(fields, httpmsg.Field(field))
	}
	return fields
}

// filter applies FilterResponse if the operation has it. op may be nil.
func (op *Operation) filter(status int, body []byte) []byte {
	if op == nil || op.FilterResponse == nil {
		return body
	}
	return op.FilterResponse(status, body)
}

// Secret is a field of a response body that must not be stored.
type Secret struct {
	// Pointer is a JSON pointer (RFC 6901) into the response body. The segment "*" matches
	// every element of an array and every member of an object. Before another segment, "**" matches
	// any number of segments, including none.
	Pointer string
	// Entries is true if the field is a map of settings. Then only the settings with a secret name,
	// such as "token", are removed. Otherwise the whole field is removed.
	Entries bool
}

// Endpoint returns the operation in the form that GET /v1/config uses, such as
// "GET /v1/{prefix}/namespaces".
func (op *Operation) Endpoint() string { return op.Method + " " + op.Path }
