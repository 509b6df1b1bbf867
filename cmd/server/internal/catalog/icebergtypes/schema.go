// Package icebergtypes converts the metadata engine's tables to the types of iceberg-go, which is
// used to read their manifests. iceberg-go's own parser rejects some tables that Java can read.
package icebergtypes

import (
	"encoding/json"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// Schema converts s to an iceberg-go schema.
func Schema(s *schemas.Schema) *iceberg.Schema {
	return iceberg.NewSchemaWithIdentifiers(s.ID, append([]int{}, s.IdentifierFieldIDs...), convertFields(s.Fields)...)
}

func convertFields(fields []schemas.Field) []iceberg.NestedField {
	converted := make([]iceberg.NestedField, len(fields))
	for i, f := range fields {
		converted[i] = iceberg.NestedField{
			ID: f.ID, Name: f.Name, Type: convertType(f.Type), Required: f.Required, Doc: f.Doc,
			InitialDefault: convertDefault(f.InitialDefault), WriteDefault: convertDefault(f.WriteDefault),
		}
	}
	return converted
}

func convertDefault(text json.RawMessage) (value any) {
	if text != nil {
		_ = json.Unmarshal(text, &value) // fails only for numbers that overflow a float64
	}
	return value
}

var simpleTypes = map[schemas.Kind]iceberg.Type{
	schemas.Boolean: iceberg.BooleanType{}, schemas.Int: iceberg.Int32Type{}, schemas.Long: iceberg.Int64Type{},
	schemas.Float: iceberg.Float32Type{}, schemas.Double: iceberg.Float64Type{},
	schemas.Date: iceberg.DateType{}, schemas.Time: iceberg.TimeType{},
	schemas.Timestamp: iceberg.TimestampType{}, schemas.TimestampTz: iceberg.TimestampTzType{},
	schemas.TimestampNs: iceberg.TimestampNsType{}, schemas.TimestampTzNs: iceberg.TimestampTzNsType{},
	schemas.String: iceberg.StringType{}, schemas.UUID: iceberg.UUIDType{}, schemas.Binary: iceberg.BinaryType{},
	schemas.Unknown: iceberg.UnknownType{}, schemas.Variant: iceberg.VariantType{},
}

// convertType converts a type whose parameters the metadata engine has already validated.
func convertType(t *schemas.Type) iceberg.Type {
	switch fields := convertFields(t.Fields); t.Kind {
	case schemas.Struct:
		return &iceberg.StructType{FieldList: fields}
	case schemas.List:
		return &iceberg.ListType{ElementID: fields[0].ID, Element: fields[0].Type, ElementRequired: fields[0].Required}
	case schemas.Map:
		key, value := fields[0], fields[1]
		return &iceberg.MapType{KeyID: key.ID, KeyType: key.Type, ValueID: value.ID, ValueType: value.Type, ValueRequired: value.Required}
	case schemas.Decimal:
		return iceberg.DecimalTypeOf(t.Size, t.Scale)
	case schemas.Fixed:
		return iceberg.FixedTypeOf(t.Size)
	case schemas.Geometry:
		geometry, _ := iceberg.GeometryTypeOf(t.CRS)
		return geometry
	case schemas.Geography:
		geography, _ := iceberg.GeographyTypeOf(t.CRS, t.Algorithm)
		return geography
	}
	return simpleTypes[t.Kind]
}
