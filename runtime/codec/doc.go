// Package codec implements the behavior shared by generated handlers. Other code needs only Route,
// JoinRoutes, Unmarshal and ErrOtherVariant.
//
// A handler reads its input from a Request, as in request.Path("prefix").Required[string](), calls
// the API's function, and writes the result with Respond. A JSON body is read in a single pass that
// checks its syntax, validates it against its Shape and fills in the Go value.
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
// # Validation
//
// Validation deliberately differs from JSON Schema:
//
//   - An optional property set to null counts as absent, unless the object has
//     additionalProperties. A nullable one counts as absent only if that satisfies a constraint
//     such as "not" or "then".
//   - A value may match several oneOf variants, as strings do in Iceberg's PrimitiveTypeValue,
//     unless the variants only list required properties, or each object variant requires a property
//     that no other declares. The latter excludes nested unions, discriminators and Iceberg's
//     Reference.
//   - Without a type, "properties" implies an object and "items" an array. An empty enum is ignored.
//   - Integers must fit in 64 bits. 2.0 is an integer, except in a discriminator's mapping or in the
//     body of an Iceberg operation, where Java couldn't read it back. Between otherwise equal
//     variants, a union prefers one for other numbers.
//   - A time may lack an offset, and a duration may be negative.
//   - The schemas in an allOf count as one for additionalProperties and the "unevaluated" keywords,
//     which may also accept a required name or the properties of a variant that doesn't match.
//   - If a spec has conditions or constrains property names, a repeated property may get 400.
//   - A request gets 413 if its nested unions or subschemas would have it read more than 64 times.
//
// Iceberg's operations also accept what real clients send:
//
//   - A commit may omit requirements or updates, a snapshot its summary or operation, and a view its
//     properties, summary or timestamp-ms. A namespace's removals may contain duplicates.
//   - Commits are normalized: actions and types are lowercased, and the legacy names "updated" and
//     "removed" become "updates" and "removals". A missing snapshot-id in assert-ref-snapshot-id
//     becomes null, which decodes as 0 unless your spec declares it nullable.
//   - Term and Iceberg 1.11's Expression aren't validated, because Java sends forms that the spec
//     lacks. In the bundled spec's Predicate, an unknown type gets 400.
//   - X-Iceberg-Access-Delegation may offer unknown mechanisms.
//   - Your function must validate the variants of an OAuth token request, whose credentials may be
//     in a header.
//
// # Unions
//
// A generated union has a Visit method, and AsX, FromX and WithX methods for each variant X:
//
//   - Without a discriminator, Visit picks the valid variant that declares the largest number of
//     the value's properties, or the closest match if none is valid.
//   - AsX decodes one variant and returns [ErrOtherVariant] for any other.
//   - FromX sets the union and its discriminator. If several discriminator values map to X, it uses
//     the first unless you set the field yourself. It fails if a required union in X is unset.
//     It writes a whole float or double as 2.0, because Iceberg's Java client rejects 2.
//   - WithX calls FromX on a copy and returns it. If that fails, the copy keeps the error, and
//     encoding it or calling AsX fails. If the union has a field WithX, the method is WithXVariant.
//
// # Inherited discriminators
//
// A discriminator without a oneOf yields a union of its subtypes. Without a mapping, each is
// identified by its constant or its name, or by its enum's values if they rule out the name. If no
// value identifies any variant, the discriminator is ignored. A numeric or boolean discriminator
// needs a mapping entry, const or enum for each variant.
//
// A union that repeats a parent's discriminator inherits its mapping if an enum or const rules out
// the schema names. Otherwise it expects those names, and gen warns. If a union inherits from a
// parent that it also lists, the parent's AsX and FromX accept the subtypes' values too. In Funcs,
// a subtype without a function then goes to its nearest parent that has one, before Other. One
// subtype's value may still select the parent, unless you repeat the mapping in the union.
//
// # Inline variants
//
// A discriminator next to an inline variant guides the choice of variant, but its mapping never
// makes a request invalid, and the union has no Discriminator method:
//
//   - Visit chooses the mapped variant if the value is valid for it, and otherwise the best match.
//     For this choice only, a required property that is deprecated may be missing or an empty
//     string.
//   - AsX decodes anything that fits if X doesn't declare the discriminator, so use Visit to tell
//     the variants apart.
//   - FromX writes the first value mapped to X if the discriminator is unset or selects another
//     variant.
//   - A mapping entry is ignored if its variant forbids that discriminator value.
//
// # A union's own fields
//
// Properties next to the variants become fields of the union:
//
//   - AsX, Visit and Discriminator see your changes to these fields, while unchanged fields keep
//     their original JSON. AsX and Visit decode the fields again on each call, so keep the result
//     if they are large.
//   - MarshalJSON encodes every field from its Go value, and keeps the unknown nested properties of
//     unchanged fields.
//   - While the current variant stays valid, a changed field doesn't make Visit switch to a variant
//     that would lose its properties, unless the discriminator names that variant.
//   - FromX keeps the fields that X doesn't declare, but clears another variant's optional field if
//     X forbids it, as with "additionalProperties: false". If X is itself a union, its current
//     variant decides, and a field that would make the value match a second variant of its oneOf is
//     cleared too.
//   - Deleting from the union's AdditionalProperties has no effect.
//   - The union decodes only objects. If a variant is a scalar or an array, gen warns; list the
//     union under "raw" to accept those values.
//
// # Scalar variants
//
// A scalar may fit several variants. If you set neither the best variant's function nor Other,
// Visit uses the first valid scalar variant that has a function and holds the value exactly. For
// example, Iceberg's DoubleTypeValue accepts 7 and 0.1, but not 9007199254740993.
//
// # Names in bodies
//
// An authorization check and the function must see the same object, so handlers reject two kinds of
// ambiguous body with 400, even if the body is raw JSON. Field names are compared
// case-insensitively. The checks cover Iceberg's mutations and any operations added to its spec,
// with or without {prefix} or a key. Other APIs are checked only on paths that have a {prefix}
// segment like Iceberg's.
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
