package codec

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// Routes returns the routes for generated code that has no handlers. api is the generated struct,
// whose functions are in the same order as operations. Routes calls them by reflection and fills
// their inputs according to the struct tags.
//
// Deprecated: Generate the code again. Its handlers use RouteTable.
func Routes(api any, operations []*runtime.Operation, shapes Shapes, guard *runtime.Guard) []Route {
	functions := reflect.ValueOf(api)
	checker := NewChecker(shapes)
	table := NewRouteTable(operations)
	supported := map[*runtime.Operation]bool{}
	for i, op := range operations {
		supported[op] = !functions.Field(i).IsNil()
	}
	guard.DeclareEndpoints(Endpoints(operations, supported))
	for i, op := range operations {
		function := functions.Field(i)
		if t := function.Type(); op.ID == configID && t.NumOut() == 2 && isConfig(t.Out(0)) {
			function = adaptConfig(function, Endpoints(operations, supported), guard)
		}
		mediaTypes := strings.Fields(functions.Type().Field(i).Tag.Get("response"))
		table.Add(op, guard, adaptFunction(op, function, mediaTypes, checker))
	}
	return table.Routes()
}

// adaptConfig is WithConfigDefaults for a function whose type is known only at run time.
func adaptConfig(function reflect.Value, endpoints []string, guard *runtime.Guard) reflect.Value {
	t := function.Type()
	return reflect.MakeFunc(t, func(args []reflect.Value) []reflect.Value {
		complete := reflect.New(t.Out(0).Elem())
		if !function.IsNil() {
			results := function.Call(args)
			if results[0].IsNil() || !results[1].IsNil() {
				return results
			}
			complete.Elem().Set(results[0].Elem())
		}
		setConfigDefaults(complete, endpoints, guard)
		return []reflect.Value{complete, reflect.Zero(t.Out(1))}
	})
}

// adaptFunction returns a handler that calls one of the API's functions.
func adaptFunction(op *runtime.Operation, function reflect.Value, mediaTypes []string, checker *Checker) runtime.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if function.IsNil() {
			return runtime.NotImplemented(op)
		}
		request := NewRequest(r, checker)
		input := reflect.New(function.Type().In(1)).Elem()
		readTaggedInput(request, input)
		if request.Err() != nil {
			return request.Err()
		}
		results := function.Call([]reflect.Value{reflect.ValueOf(r.Context()), input})
		if err, failed := results[len(results)-1].Interface().(error); failed {
			return err
		}
		if len(results) == 1 {
			return RespondEmpty(w, r)
		}
		return respond(w, r, op, results[0].Interface(), mediaTypes, marshalChecked)
	}
}

// marshalChecked validates and compacts the raw JSON in a result, which callers of Routes may rely
// on.
func marshalChecked(_ *jsoncodec.Buffer, result any) ([][]byte, error) {
	text, err := marshalComplete(result)
	return [][]byte{append(text, '\n')}, err
}

// readTaggedInput fills an input struct. Any field that is neither a parameter nor a Levels is a
// body, with optional body (its media types) and shape tags.
func readTaggedInput(r *Request, input reflect.Value) {
	var mediaTypes []string
	var bodies []reflect.StructField // for each media type
	for field, value := range input.Fields() {
		isFromRequest := field.IsExported() && field.Type != reflect.TypeFor[Levels]()
		if !isFromRequest || readTaggedParameter(r, field.Tag, value) {
			continue
		}
		for mediaType := range strings.FieldsSeq(cmp.Or(field.Tag.Get("body"), jsonType)) {
			mediaTypes = append(mediaTypes, mediaType)
			bodies = append(bodies, field)
		}
	}
	if len(bodies) == 0 {
		return
	}
	if c := r.Content(bodies[0].Type.Kind() != reflect.Pointer, mediaTypes...); c.declared != "" {
		field := bodies[slices.Index(mediaTypes, c.declared)]
		c.decode(field.Tag.Get("shape"), allocate(input.FieldByIndex(field.Index)))
	}
}

// readTaggedParameter reads a field with a tag such as query:"name,joined", or returns false if the
// field is not a parameter. Pointers and slices are optional unless the tag has the required
// option.
func readTaggedParameter(r *Request, tag reflect.StructTag, field reflect.Value) bool {
	for _, in := range []string{inPath, inQuery, inHeader, inCookie} {
		text, ok := tag.Lookup(strings.ToLower(in))
		if !ok {
			continue
		}
		name, rest, _ := strings.Cut(text, ",")
		options := strings.Split(rest, ",")
		p := Parameter{request: r, in: in, name: name, isJSON: slices.Contains(options, "json")}
		if slices.Contains(options, "joined") {
			p = p.Split(",")
		}
		optional := field.Kind() == reflect.Pointer || field.Kind() == reflect.Slice
		if !p.read(allocate(field), !optional || slices.Contains(options, "required")) {
			field.SetZero()
		}
		return true
	}
	return false
}

// allocate points a pointer field at a new value and returns that value. Other fields are returned
// unchanged.
func allocate(field reflect.Value) reflect.Value {
	if field.Kind() == reflect.Pointer {
		field.Set(reflect.New(field.Type().Elem()))
	}
	return reflect.Indirect(field)
}
