package jsoncodec_test

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// model has every kind of field that generated models have.
type model struct {
	List     []string                    `json:"list"`
	Map      map[string]string           `json:"map"`
	Optional *[]int64                    `json:"optional,omitempty"`
	Omitted  []model                     `json:"omitted,omitempty"`
	Zero     map[string]model            `json:"zero,omitzero"`
	Null     nullable.Nullable[[]string] `json:"null"`
	Absent   nullable.Nullable[[]model]  `json:"absent,omitempty"`
	Raw      json.RawMessage             `json:"raw"`
	Bytes    []byte                      `json:"bytes"`
	Any      any                         `json:"any"`
	Hidden   []string                    `json:"-"`
	private  []string
}

const (
	emptyModel    = `{"list":[],"map":{},"null":null,"raw":null,"bytes":null,"any":null}`
	nullableModel = `{"list":[],"map":{},"null":[],"absent":[` + emptyModel + `],"raw":null,"bytes":null,"any":null}`
)

// tree is a recursive type.
type tree struct {
	Children []tree          `json:"children"`
	Named    map[string]tree `json:"named"`
	Parent   *tree           `json:"parent,omitempty"`
	Leaves   []string        `json:"leaves"`
}

// jsonMarshaler and textMarshaler write a nil list in their own way.
type jsonMarshaler struct{ List []string }

func (m jsonMarshaler) MarshalJSON() ([]byte, error) {
	if m.List == nil {
		return []byte(`"nil"`), nil
	}
	return []byte(`"list"`), nil
}

type textMarshaler []string

func (m textMarshaler) MarshalText() ([]byte, error) {
	if m == nil {
		return []byte("nil"), nil
	}
	return []byte("list"), nil
}

// Nil slices and maps become [] and {}, except where null is allowed. Marshal doesn't modify the
// value.
func TestMarshalNilLists(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		value func() any
		want  string
	}{
		"nil":                    {func() any { return nil }, `null`},
		"slice":                  {func() any { return []string(nil) }, `[]`},
		"map":                    {func() any { return map[string]int64(nil) }, `{}`},
		"nil pointer":            {func() any { return (*model)(nil) }, `null`},
		"pointer to slice":       {func() any { return new([]string) }, `[]`},
		"raw JSON":               {func() any { return json.RawMessage(nil) }, `null`},
		"bytes":                  {func() any { return []byte(nil) }, `null`},
		"struct":                 {func() any { return model{private: []string{"kept"}} }, emptyModel},
		"pointer to struct":      {func() any { return &model{} }, emptyModel},
		"optional slice":         {func() any { return model{Optional: new([]int64)} }, `{"list":[],"map":{},"optional":[],` + emptyModel[len(`{"list":[],"map":{},`):]},
		"slices in a slice":      {func() any { return [][]string{{"a"}, nil, {}} }, `[["a"],[],[]]`},
		"structs in a slice":     {func() any { return []model{{}} }, `[` + emptyModel + `]`},
		"pointers in a slice":    {func() any { return []*[]string{nil, new([]string)} }, `[null,[]]`},
		"slices in a map":        {func() any { return map[string][]string{"a": nil, "b": {"c"}} }, `{"a":[],"b":["c"]}`},
		"structs in a map":       {func() any { return map[string]model{"a": {}} }, `{"a":` + emptyModel + `}`},
		"pointers in a map":      {func() any { return map[string]*[]string{"a": nil, "b": new([]string)} }, `{"a":null,"b":[]}`},
		"unset nullable":         {func() any { return nullable.Nullable[int]{} }, `null`},
		"null":                   {func() any { return nullable.NewNullNullable[[]string]() }, `null`},
		"slice in a nullable":    {func() any { return nullable.NewNullableWithValue[[]string](nil) }, `[]`},
		"interface":              {func() any { return map[string]any{"a": []string(nil)} }, `{"a":null}`},
		"marshaler in interface": {func() any { return []any{jsonMarshaler{}, nil} }, `["nil",null]`},
		"nullable fields": {func() any {
			return model{Null: nullable.NewNullableWithValue[[]string](nil), Absent: nullable.NewNullableWithValue([]model{{}})}
		}, nullableModel},
		"marshalers": {func() any {
			return struct {
				L []string
				J jsonMarshaler
				T textMarshaler
				P *jsonMarshaler
			}{}
		}, `{"L":[],"J":"nil","T":"nil","P":null}`},
		"recursive type": {func() any {
			return &tree{Named: map[string]tree{"a": {Parent: &tree{Children: []tree{{}}}}}, Leaves: []string{"<&>", "null"}}
		}, `{"children":[],"named":{"a":{"children":[],"named":{},"parent":{"children":[{"children":[],"named":{},"leaves":[]}],"named":{},"leaves":[]},` +
			`"leaves":[]}},"leaves":["<&>","null"]}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			value := test.value()
			text, err := jsoncodec.Marshal(value)
			if err != nil || string(text) != test.want {
				t.Errorf("Marshal: %v\ngot  %s\nwant %s", err, text, test.want)
			}
			if parts, err := jsoncodec.MarshalBody(value); err != nil || string(parts[0]) != test.want+"\n" {
				t.Errorf("MarshalBody: %v\ngot  %s\nwant %s", err, parts, test.want)
			}
			if !reflect.DeepEqual(value, test.value()) {
				t.Errorf("marshaling changed the value to %+v, want it unmodified", value)
			}
		})
	}
}

func TestMarshalError(t *testing.T) {
	t.Parallel()
	cycle := &tree{}
	cycle.Parent = cycle
	for name, value := range map[string]any{"cycle": cycle, "function": []any{nil, func() {}}} {
		if parts, err := jsoncodec.MarshalBody(value); err == nil {
			t.Errorf("%s: MarshalBody = %s, want an error", name, parts)
		}
		if text, err := jsoncodec.Marshal(value); err == nil || text != nil {
			t.Errorf("%s: Marshal = %s, %v, want nil and an error", name, text, err)
		}
	}
}
