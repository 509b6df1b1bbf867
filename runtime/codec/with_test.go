package codec_test

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/oapi-codegen/nullable"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

func TestWithBuildsAFilter(t *testing.T) {
	t.Parallel()
	var restrictions catalog.ReadRestrictions
	column := catalog.Reference{}.WithIDReference(catalog.IDReference{ID: 1})
	restrictions.RequiredRowFilter = new(catalog.Predicate{}.WithComparisonPredicate(catalog.ComparisonPredicate{
		Type: catalog.ComparisonPredicateTypeEq,
		Left: new(catalog.ValueExpression{}.WithReference(column)),
		Right: new(catalog.ValueExpression{}.WithLiteral(
			catalog.Literal{}.WithPrimitiveTypeValue(catalog.PrimitiveTypeValue{}.WithStringTypeValue("US")))),
	}))
	const want = `{"required-row-filter":{"left":{"id":1,"type":"reference"},"right":"US","type":"eq"}}`
	if text, err := json.Marshal(restrictions); string(text) != want {
		t.Errorf("Marshal = %s, %v, want %s", text, err, want)
	}
}

func TestWithKeepsItsError(t *testing.T) {
	t.Parallel()
	nan := catalog.PrimitiveTypeValue{}.WithDoubleTypeValue(math.NaN())
	literal := catalog.Literal{}.WithPrimitiveTypeValue(nan)
	report := catalog.ReportMetricsRequest{}.WithScanReport(catalog.ScanReport{
		Filter: catalog.Predicate{}.WithComparisonPredicate(catalog.ComparisonPredicate{Type: "eq", Value: &literal}),
	})
	for name, value := range map[string]any{
		"a union":             nan,
		"a union with fields": report,
		"a field":             catalog.ComparisonPredicate{Value: &literal},
		"a nullable":          nullable.NewNullableWithValue(nan),
		"a partition value":   catalog.DataFile{Partition: []catalog.PrimitiveTypeValue{nan}},
		"an interface":        map[string]any{"a": literal},
	} {
		_, asBody := jsoncodec.MarshalBody(value)
		_, asModel := jsoncodec.Marshal(value)
		_, asJSON := json.Marshal(value)
		for _, err := range []error{asBody, asModel, asJSON} {
			if err == nil || !strings.Contains(err.Error(), "NaN") {
				t.Errorf("%s: error = %v, want one that names NaN", name, err)
			}
		}
	}
	_, err := jsoncodec.MarshalBody(catalog.ComparisonPredicate{Value: &literal})
	if err == nil || !strings.Contains(err.Error(), "field value of ComparisonPredicate") {
		t.Errorf("MarshalBody error = %v, want one that names the field", err)
	}
	if _, err := nan.AsDoubleTypeValue(); err == nil || !strings.Contains(err.Error(), "NaN") {
		t.Errorf("AsDoubleTypeValue error = %v, want one that names NaN", err)
	}
	ignore := func(string) error { return nil }
	if nan.Visit(catalog.PrimitiveTypeValueFuncs{Other: ignore}) == nil ||
		report.Visit(catalog.ReportMetricsRequestFuncs{Other: ignore}) == nil {
		t.Error("Visit found a variant")
	}
	if text, err := json.Marshal(nan.WithBooleanTypeValue(true)); string(text) != "true" {
		t.Errorf("after another With: Marshal = %s, %v, want true", text, err)
	}
}

func TestUnsetOptionalUnionsFail(t *testing.T) {
	t.Parallel()
	restrictions := catalog.ReadRestrictions{RequiredRowFilter: &catalog.Predicate{}}
	if _, err := jsoncodec.MarshalBody(restrictions); err == nil || !strings.Contains(err.Error(), "required-row-filter") {
		t.Errorf("MarshalBody error = %v, want one that names the field", err)
	}
	err := new(catalog.Predicate).FromComparisonPredicate(catalog.ComparisonPredicate{Type: "eq", Left: &catalog.ValueExpression{}})
	if err == nil || !strings.Contains(err.Error(), "field left") {
		t.Errorf("FromComparisonPredicate error = %v, want one that names the field", err)
	}

	for _, unmarshal := range []func([]byte, *catalog.ReadRestrictions) error{
		codec.Unmarshal[catalog.ReadRestrictions],
		func(text []byte, dest *catalog.ReadRestrictions) error { return json.Unmarshal(text, dest) },
	} {
		for text, want := range map[string]string{
			`{}`: `{}`, `{"required-row-filter":null}`: `{}`, `{"required-row-filter":{}}`: `{"required-row-filter":{}}`,
		} {
			var decoded catalog.ReadRestrictions
			if err := unmarshal([]byte(text), &decoded); err != nil {
				t.Fatal(err)
			}
			if parts, err := jsoncodec.MarshalBody(decoded); err != nil || string(parts[0]) != want+"\n" {
				t.Errorf("%s is sent back as %s, %v, want %s", text, parts, err, want)
			}
		}
	}

	// The type parameter keeps go fix from removing omitempty from a struct field.
	type fields[T any] struct {
		Plain    T                    `json:"plain,omitempty"`
		Nullable nullable.Nullable[T] `json:"nullable,omitempty"`
	}
	var others fields[catalog.Predicate]
	others.Nullable.Set(catalog.Predicate{})
	if _, err := jsoncodec.MarshalBody(others); err == nil || !strings.Contains(err.Error(), "field /nullable ") {
		t.Errorf("MarshalBody error = %v, want one that names the nullable field", err)
	}
	others.Nullable.SetNull()
	if parts, err := jsoncodec.MarshalBody(others); err != nil || string(parts[0]) != `{"plain":null,"nullable":null}`+"\n" {
		t.Errorf("MarshalBody = %s, %v, want two nulls", parts, err)
	}
}
