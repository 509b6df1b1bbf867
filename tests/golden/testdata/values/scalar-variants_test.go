package generated

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/codec"
)

func record[T any](calls *string, name string) func(T) error {
	return func(value T) error {
		*calls += fmt.Sprintf("%s %v", name, value)
		return nil
	}
}

func TestScalarFallback(t *testing.T) {
	var got string
	text, date, color := record[Text](&got, "text"), record[Date](&got, "date"), record[Color](&got, "color")
	small, double, exact := record[Small](&got, "small"), record[Double](&got, "double"), record[Exact](&got, "exact")
	for _, c := range []struct {
		value string
		funcs ValueFuncs
		want  string
	}{
		{`"none"`, ValueFuncs{Date: date, Color: color, Text: text}, "text none"},
		{`"red"`, ValueFuncs{Date: date, Color: color, Text: text}, "color red"},
		{`"2026-01-02"`, ValueFuncs{Date: date}, "date 2026-01-02"},
		{`"none"`, ValueFuncs{Date: date, Color: color}, "unhandled Decimal"},
		{`"none"`, ValueFuncs{Text: text, Other: record[string](&got, "other")}, "other Decimal"},
		{`"none"`, ValueFuncs{Text: text, Decimal: record[Decimal](&got, "decimal")}, "decimal none"},
		{`"7"`, ValueFuncs{Exact: exact}, "unhandled Decimal"},
		{`7`, ValueFuncs{Text: text}, "unhandled Long"},
		{`7`, ValueFuncs{Small: small, Double: double}, "small 7"},
		{`0`, ValueFuncs{Double: double}, "double 0"},
		{`-0.1`, ValueFuncs{Small: small, Double: double}, "double -0.1"},
		{`3000000000`, ValueFuncs{Small: small, Double: double}, "double 3e+09"},
		{`1152921504606846976`, ValueFuncs{Double: double}, "double 1.152921504606847e+18"},
		{`1152921504606847000`, ValueFuncs{Double: double}, "unhandled Long"},
		{`9007199254740993`, ValueFuncs{Double: double}, "unhandled Long"},
		{`9007199254740993.0`, ValueFuncs{Double: double}, "unhandled Float"},
		{`9007199254740993`, ValueFuncs{Double: double, Exact: exact}, "exact 9007199254740993"},
		{`1e-999`, ValueFuncs{Double: double}, "unhandled Float"},
		{`true`, ValueFuncs{Text: text}, "unhandled Flag"},
		{`{"rows":1}`, ValueFuncs{View: record[View](&got, "view")}, "unhandled Table"},
	} {
		for _, visitor := range []ValueVisitor{c.funcs, &c.funcs} {
			got = ""
			err := parse[Value](t, c.value).Visit(visitor)
			if name, ok := strings.CutPrefix(c.want, "unhandled "); ok {
				if got != "" || !errors.Is(err, codec.ErrUnhandledVariant) || !strings.Contains(err.Error(), name) {
					t.Errorf("%s: got %q, %v; want %s", c.value, got, err, c.want)
				}
			} else if err != nil || got != c.want {
				t.Errorf("%s: got %q, %v; want %s", c.value, got, err, c.want)
			}
		}
	}
}

func TestWholeFloatKeepsItsPoint(t *testing.T) {
	for want, number := range map[string]float64{"0.0": 0, "2.0": 2, "-3.0": -3, "1.5": 1.5, "1e+21": 1e21, "1e-7": 1e-7} {
		var value Value
		err := value.FromDouble(number)
		if got, _ := value.MarshalJSON(); err != nil || string(got) != want {
			t.Errorf("FromDouble(%v) = %s, %v; want %s", number, got, err, want)
		}
		if got, err := value.AsDouble(); err != nil || got != number {
			t.Errorf("AsDouble of %s = %v, %v", want, got, err)
		}
	}
}

func TestNestedErrorCallsNoSecondFunction(t *testing.T) {
	var got string
	value := parse[Value](t, `"2026-01-02"`)
	nested := func(string) error { return value.Visit(ValueFuncs{}) }
	for _, funcs := range []ValueFuncs{{Decimal: nested}, {Date: nested}} {
		funcs.Text = record[Text](&got, "text")
		if err := value.Visit(&funcs); !errors.Is(err, codec.ErrUnhandledVariant) || got != "" {
			t.Errorf("got %q, %v", got, err)
		}
		if funcs.Other != nil {
			t.Error("Visit modified the visitor")
		}
	}
}

type decimalVisitor struct{ ValueFuncs }

func (decimalVisitor) VisitDecimal(Decimal) error { return nil }

func TestEmbeddedFuncsKeepOverrides(t *testing.T) {
	var got string
	visitor := decimalVisitor{ValueFuncs{Text: record[Text](&got, "text")}}
	if err := parse[Value](t, `"1.5"`).Visit(visitor); err != nil || got != "" {
		t.Errorf("got %q, %v", got, err)
	}
}
