package emit

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/plan"
)

// operation extends plan.Operation with Go names and types.
type operation struct {
	plan.Operation
	// GoName is the name of the operation's field in the API struct.
	GoName string
	// Summary is the spec's summary, or else the first paragraph of the description. It may be empty.
	Summary string
	// IsDeprecated is true if the spec marks the operation as deprecated.
	IsDeprecated bool
	// Input lists the input struct's fields: parameters and request bodies.
	Input []field
	// Checks are Go statements that validate the inputs that are passed on as text or bytes.
	Checks []string
	// ContentTypes lists the request body's media types if they map to more than one Go type.
	ContentTypes []string
	// Results are the Go types of the success response bodies.
	Results []string
	// Errors are the Go types of the error responses, and ErrorFuncs their constructors.
	Errors     []string
	ErrorFuncs []errorFunc
	// MediaTypes are the media types of the success responses.
	MediaTypes []string
	// Successes is nil if the operation has a single success status.
	Successes []success
	// InvalidReads is as in runtime.Operation.
	InvalidReads []string

	inIcebergSpec bool
}

// newOperation combines an operation from the plan with oapi-codegen's description of it.
func newOperation(p plan.Operation, op codegen.OperationDefinition, defaultIsError bool) operation {
	description, _, _ := strings.Cut(strings.TrimSpace(strings.ReplaceAll(op.Spec.Description, "\r", "")), "\n\n")
	o := operation{
		Operation: p, GoName: op.OperationId,
		Summary:      cmp.Or(strings.Join(strings.Fields(op.Summary), " "), description),
		IsDeprecated: op.Spec.Deprecated,
	}
	groups := groupBodies(p, op)
	if len(groups) > 1 {
		for _, g := range groups {
			o.ContentTypes = append(o.ContentTypes, g.mediaTypes...)
		}
	}
	bodies := bodyFields(groups, p.BodyRequired)
	parameters := slices.Concat(op.PathParams, op.QueryParams, op.HeaderParams, op.CookieParams)
	o.Input = append(parameterFields(p, parameters, bodies), bodies...)
	o.addJSONBody(op.Bodies)
	o.addFiniteChecks(parameters)

	for _, response := range op.Responses {
		isDefaultError := defaultIsError && response.StatusCode == "default"
		hasErrorStatus := response.StatusCode >= "4" && response.StatusCode < "6"
		for _, content := range response.Contents {
			if isDefaultError || hasErrorStatus {
				o.Errors = append(o.Errors, bodyType(content.ContentType, content.Schema))
				continue
			}
			o.MediaTypes = appendIfMissing(o.MediaTypes, content.ContentType)
			o.Results = appendIfMissing(o.Results, bodyType(content.ContentType, content.Schema))
		}
	}
	return o
}

// errorFunc is a generated constructor for an error response with a typed body.
type errorFunc struct {
	plan.ErrorResponse
	Name, Type string
	// IsRange is true if the caller chooses the status.
	IsRange bool
}

// errorFuncs returns a function such as CreateOrderError409 for each of the responses.
func errorFuncs(op codegen.OperationDefinition, responses []plan.ErrorResponse, taken map[string]bool) []errorFunc {
	var funcs []errorFunc
	for _, response := range op.Responses {
		for _, content := range response.Contents {
			f := errorFunc{Status: response.StatusCode, MediaType: content.ContentType}
			if !slices.Contains(responses, f.ErrorResponse) {
				continue
			}
			f.Name = op.OperationId + "Error" + capitalize(f.Status)
			f.Type = content.Schema.TypeDecl()
			for taken[f.Name] {
				f.Name += "Response"
			}
			f.IsRange = strings.ContainsFunc(f.Status, unicode.IsLetter)
			funcs = append(funcs, f)
		}
	}
	return funcs
}

func appendIfMissing(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}

// bodyType returns the Go type of a request or response body.
func bodyType(mediaType string, schema codegen.Schema) string {
	switch {
	case plan.IsJSON(mediaType), mediaType == plan.FormType:
		return schema.TypeDecl()
	case mediaType == plan.TextType:
		return "string"
	}
	return "[]byte"
}

// ResultType returns the first result type of the operation's function, or "" if no success
// response has a body and the function returns only an error.
func (o operation) ResultType() string {
	switch {
	case len(o.Results) == 0:
		return ""
	case len(o.Results) > 1:
		return "any"
	case o.Results[0] == "[]byte" || o.Results[0] == "json.RawMessage":
		return o.Results[0]
	}
	return "*" + o.Results[0]
}

// IsConfig reports whether the operation may be Iceberg's GET /v1/config, under any ID or base
// path.
func (o operation) IsConfig() bool {
	hasConfigRoute := o.Method == http.MethodGet && o.Path == "/v1/config"
	if o.ID != "getConfig" && !hasConfigRoute {
		return false
	}
	return strings.HasPrefix(o.ResultType(), "*")
}

// OtherMediaTypes returns the media types of the success responses, or nil if they are all
// application/json.
func (o operation) OtherMediaTypes() []string {
	if slices.Equal(o.MediaTypes, []string{"application/json"}) {
		return nil
	}
	return o.MediaTypes
}

// Getters returns the input struct's getters for parameters that have a default.
func (o operation) Getters() []getter { return getters(o.GoName+"Input", o.Input) }

// AllowsReserved reports whether any query parameter may contain unencoded reserved characters.
func (o operation) AllowsReserved() bool {
	for _, p := range o.Parameters {
		if p.AllowReserved {
			return true
		}
	}
	return false
}
