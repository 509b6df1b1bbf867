package codec

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// The ID of GET /v1/config, and the response properties that WithConfigDefaults sets.
const (
	configID          = "getConfig"
	endpointsProperty = "endpoints"
	lifetimeProperty  = "idempotency-key-lifetime"
)

// WithConfigDefaults returns a function that serves GET /v1/config. It calls function, if non-nil,
// and then fills in the supported endpoints and the key lifetime unless the result already has
// them. Clients send keys only if the configuration includes a lifetime.
//
// The response spells Iceberg's endpoints as Iceberg's spec does, however the application's spec
// lays out its paths. If Config lacks either field, WithConfigDefaults returns the given function:
// advertising keys needs a staged rollout, so the application opts in by declaring both.
func WithConfigDefaults[Input, Config any](
	function func(context.Context, Input) (*Config, error), endpoints []string, guard *runtime.Guard,
) func(context.Context, Input) (*Config, error) {
	if !isConfig(reflect.TypeFor[*Config]()) {
		return function
	}
	advertised := advertisedEndpoints(endpoints)
	return func(ctx context.Context, in Input) (*Config, error) {
		complete := new(Config)
		if function != nil {
			own, err := function(ctx, in)
			if own == nil || err != nil {
				return own, err
			}
			*complete = *own
		}
		setConfigDefaults(reflect.ValueOf(complete), slices.Clone(advertised), guard)
		return complete, nil
	}
}

// Endpoints returns the endpoints for GET /v1/config: that operation, and all supported operations.
func Endpoints(operations []*runtime.Operation, supported map[*runtime.Operation]bool) []string {
	var endpoints []string
	for _, op := range operations {
		if supported[op] || op.ID == configID {
			endpoints = append(endpoints, op.Endpoint())
		}
	}
	return endpoints
}

// isConfig reports whether t points to a struct with the fields that setConfigDefaults sets.
func isConfig(t reflect.Type) bool {
	if t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		return false
	}
	config := reflect.New(t.Elem())
	return optionalField(config, endpointsProperty).IsValid() && optionalField(config, lifetimeProperty).IsValid()
}

func setConfigDefaults(config reflect.Value, endpoints []string, guard *runtime.Guard) {
	setIfMissing(optionalField(config, endpointsProperty), endpoints)
	if lifetime := runtime.FormatDuration(guard.Lifetime()); lifetime != "" {
		setIfMissing(optionalField(config, lifetimeProperty), lifetime)
	}
}

// optionalField returns the struct field for an optional JSON property, or the zero Value if there
// is none.
func optionalField(structPointer reflect.Value, property string) reflect.Value {
	if field, option := findField(structPointer, property); field.Kind() == reflect.Pointer || option == "omitzero" {
		return field
	}
	return reflect.Value{}
}

// findField returns the struct field for a JSON property along with its tag option, or the zero
// Value.
func findField(structPointer reflect.Value, property string) (_ reflect.Value, option string) {
	t := structPointer.Type().Elem()
	for i := range t.NumField() {
		if name, option, _ := strings.Cut(t.Field(i).Tag.Get("json"), ","); name == property {
			return structPointer.Elem().Field(i), option
		}
	}
	return reflect.Value{}, ""
}

// setIfMissing stores the value in a pointer or slice field that is nil. If the spec gives the
// field an incompatible type, it is left to the application.
func setIfMissing(field reflect.Value, value any) {
	target := field.Type()
	if target.Kind() == reflect.Pointer {
		target = target.Elem()
	}
	if v := reflect.ValueOf(value); v.CanConvert(target) && field.IsNil() {
		allocate(field).Set(v.Convert(target))
	}
}

// allocate points a pointer field at a new value and returns that value. Other fields are returned
// unchanged.
func allocate(field reflect.Value) reflect.Value {
	if field.Kind() == reflect.Pointer {
		field.Set(reflect.New(field.Type().Elem()))
	}
	return reflect.Indirect(field)
}
