package lossless

import (
	"encoding/json"
	"reflect"
)

// inspection has the results of a model's own methods for a JSON text.
type inspection struct {
	// JSON is the text after a round trip with encoding/json.
	JSON json.RawMessage
	// Variant is the Go type that Visit has chosen, and Rebuilt is the union after FromX with the visited value.
	Variant string
	Rebuilt json.RawMessage
}

func inspect(s Subject, text []byte) ([]byte, error) {
	var result inspection
	value := s.New()
	err := json.Unmarshal(text, value)
	if err == nil {
		result.JSON, err = json.Marshal(value)
	}
	if err == nil && s.Funcs != nil {
		rebuilt, funcs := s.New(), reflect.New(reflect.TypeOf(s.Funcs)).Elem()
		for field, function := range funcs.Fields() {
			function.Set(reflect.MakeFunc(field.Type, func(args []reflect.Value) []reflect.Value {
				result.Variant = field.Name
				return reflect.ValueOf(rebuilt).MethodByName("From" + field.Name).Call(args)
			}))
		}
		if err, _ = reflect.ValueOf(value).MethodByName("Visit").Call([]reflect.Value{funcs})[0].Interface().(error); err == nil {
			result.Rebuilt, err = json.Marshal(rebuilt)
		}
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}
