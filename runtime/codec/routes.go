package codec

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// Route is a route of an operation.
type Route struct {
	Operation *runtime.Operation
	// Path is the path template, with parameters in braces.
	Path    string
	Handler http.Handler
}

// ColonPath returns the path in the form of Echo and other routers that mark parameters with
// a colon, such as /v1/:prefix/namespaces.
func (r Route) ColonPath() string {
	return strings.NewReplacer(":", `\:`, "/{", "/:", "}", "").Replace(r.Path)
}

// Routes returns the routes of all operations. api is the generated struct, whose functions
// are in the order of operations. An operation below {prefix} has a second route without
// it, unless the spec has an operation with that path.
func Routes(api any, operations []*runtime.Operation, shapes Shapes, guard *runtime.Guard) []Route {
	functions := reflect.ValueOf(api)
	taken := map[string]bool{}
	for _, op := range operations {
		taken[routeWithoutNames(op.Method, op.Path)] = true
	}
	var endpoints []string
	for i, op := range operations {
		if !functions.Field(i).IsNil() || op.ID == configID {
			endpoints = append(endpoints, op.Endpoint())
		}
	}
	var routes []Route
	for i, op := range operations {
		function := functions.Field(i)
		if op.ID == configID {
			function = withConfigDefaults(function, endpoints, guard)
		}
		handler := newHandler(op, function, functions.Type().Field(i).Tag.Get("response"), shapes)
		routes = append(routes, Route{op, op.Path, guard.Handler(op, op.Path, handler)})
		short := strings.Replace(op.Path, "/{prefix}/", "/", 1)
		if pattern := routeWithoutNames(op.Method, short); !taken[pattern] {
			taken[pattern] = true
			routes = append(routes, Route{op, short, guard.Handler(op, short, handler)})
		}
	}
	return routes
}

// routeWithoutNames returns a route without the names of its parameters, which routers ignore.
func routeWithoutNames(method, path string) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[i] = "{}"
		}
	}
	return method + " " + strings.Join(segments, "/")
}

// newHandler returns the handler that calls a function of the API. A nil function gets the
// response 501. mediaTypes are the media types of success responses, separated by spaces.
func newHandler(op *runtime.Operation, function reflect.Value, mediaTypes string, shapes Shapes) runtime.Handler {
	if function.IsNil() {
		return func(http.ResponseWriter, *http.Request) error { return runtime.NotImplemented(op) }
	}
	in := newInput(function.Type().In(1), shapes)
	declared := strings.Fields(mediaTypes)
	return func(w http.ResponseWriter, r *http.Request) error {
		input, err := in.read(r)
		if err != nil {
			return err
		}
		results := function.Call([]reflect.Value{reflect.ValueOf(r.Context()), input})
		if err, failed := results[len(results)-1].Interface().(error); failed {
			return err
		}
		mediaType, body := "", []byte{}
		if len(results) == 2 {
			var encodeBody func() ([]byte, error)
			mediaType, encodeBody = resultEncoder(results[0], declared)
			switch {
			case encodeBody == nil && runtime.ResponseStatus(r.Context()) == op.Status:
				return fmt.Errorf("the function for %s returned neither a response nor an error", op.ID)
			case runtime.WriteTrusted(w, r, mediaType, results[0].Interface()):
				return nil
			case encodeBody == nil || runtime.DeferBody(w, r, encodeBody):
				body = nil
			default:
				if body, err = encodeBody(); err != nil {
					return err
				}
			}
		}
		runtime.WriteResponse(w, r, mediaType, body)
		return nil
	}
}
