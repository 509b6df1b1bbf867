// Package codec implements the behavior shared by generated handlers. Other code needs only Route,
// JoinRoutes, Unmarshal and ErrOtherVariant.
//
// A handler reads its input from a Request, as in request.Path("prefix").Required[string](), calls
// the API's function, and writes the result with Respond. A JSON body is read in a single pass that
// checks its syntax, validates it against its Shape and fills in the Go value. The rules for
// validation and unions are in docs/generator/specs.md.
//
// # Results
//
// A nil slice of namespaces, tables, views or functions is sent as []. Set a nullable property with
// its Set method, from github.com/oapi-codegen/nullable. A json.RawMessage is sent unchecked, so it
// must be valid JSON, and you must not modify it after your function returns.
//
// If a required union or raw JSON value is unset, or a pointer or nullable holds an unset union, the
// client gets 500 and the log names the field. An unset partition value is sent as null.
//
// Iceberg's spec requires properties that valid data lacks, such as a version 1 snapshot's summary.
// If you decoded one of Iceberg's own types from JSON that lacked a property, it stays absent while
// the field is zero, unless it is a constant or readOnly. To send the zero value, delete the
// property's JSON name from AdditionalProperties.
//
// An io.Reader that you return as "any" is read to its end, up to 64 MiB, then closed and sent like
// bytes, or as JSON if the response has no other media type. Bytes that fit several media types are
// sent as application/octet-stream, unless you set Content-Type with runtime.SetHeader.
//
// On models, jsoncodec.Marshal and [Unmarshal] are faster than encoding/json.
//
// # Request bodies and forms
//
// A JSON body without a schema holds a json.Number wherever a float64 might round, and one with
// "format: binary" is a json.RawMessage. If an input has several body fields, JSONBody serves all
// JSON media types that share a schema. Parameters such as "version=2" select among otherwise equal
// media types; a request that matches none gets the first.
//
// A form must be UTF-8, or Latin-1 if the request says so. One that the spec declares with another
// charset is passed on as bytes. A blank nullable field becomes null, except in url.Values. A form
// or query may have 10,000 fields.
//
// # Parameters
//
// Less common parameters have these types:
//
//	no type, or several                             string
//	an integer enum with 8.0 or an oversized value  string, with a warning
//	a tuple (prefixItems)                           []string
//	either a list or a single value                 []string, not validated
//	deepObject, or a list of objects in the query   url.Values, with keys as sent
//	an object in the query                          url.Values, without other parameters' entries
//	the same with "explode: false"                  url.Values, with one key per property
//	any other object; the label and matrix styles   string, as sent
//
// If an optional parameter is nullable or has allowEmptyValue, an empty string counts as absent
// unless it is a valid value. In a header list such as "a,,b", empty elements are dropped if they
// fail validation, and never count toward minItems. NaN and Inf are rejected as numbers, in forms
// too. OpenAPI says to ignore declarations of Accept and Content-Type, so those parameters may hold
// any value, even an empty one.
//
// # Names in bodies
//
// An authorization check and the function must see the same object, so handlers reject two kinds of
// ambiguous body with 400, even if the body is raw JSON. Field names are compared
// case-insensitively. The checks cover Iceberg's mutations and any operations added to its spec,
// with or without {prefix} or a key. A non-Iceberg API is checked only on paths that have a
// {prefix} segment like Iceberg's.
//
// The first kind is a repeated name, such as "source" next to "Source". Only the fields that name
// the operation's object count:
//
//	create a namespace                   namespace
//	create or register a table or view   name
//	commit to a table or view            identifier, and its namespace and name
//	commit a transaction                 table-changes, each identifier, and its namespace and name
//	rename                               source and destination, and their namespace and name
//
// Your own operation gets the same check if its path has the form of one of these. Otherwise, no
// declared property in the body's top two levels may be repeated in another letter case. Maps are
// exempt, as are objects that declare both spellings, additionalProperties or patternProperties.
// See [runtime.Request.Body] for what that means for authorization.
//
// The second kind is a namespace level that contains 0x1F, anywhere in the body. Levels are the
// strings in a Namespace or CatalogObjectIdentifier, and in any array under the field name or map
// key "namespace", "namespaces", "default-namespace", "identifier", "identifiers" or "function". If
// "namespaces" or "identifiers" is declared as a flat list of strings, each string is a whole name
// and is exempt, unless another variant of a union treats that field as levels or as raw JSON.
//
// Both checks skip uploads: bodies that the spec declares with a non-JSON media type and that the
// function receives as bytes or text. A range that includes JSON, such as */*, counts as an upload
// only if its schema is a string, has only "format: binary", or is missing.
//
// # Other routers
//
// To write an adapter, register each [Route] from the generated Routes function. Pass them through
// [JoinRoutes] first if the router can't match a segment such as {id}:cancel.
package codec
