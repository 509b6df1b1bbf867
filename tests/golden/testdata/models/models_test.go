package generated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
	"github.com/onceberg/onceberg/store/memory"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func wantJSON(t *testing.T, err error, value any, want string) {
	t.Helper()
	if got, failed := jsoncodec.Marshal(value); err != nil || failed != nil || string(got) != want {
		t.Errorf("%v, %v\ngot  %s\nwant %s", err, failed, got, want)
	}
}

func TestVisitChoosesTheValidVariant(t *testing.T) {
	var got []string
	note := func(variant string) error { got = append(got, variant); return nil }
	films := parse[Items](t, `[{"reel":"7"}]`)
	wantJSON(t, errors.Join(
		films.Visit(ItemsFuncs{Other: note}),
		parse[Form](t, `{"version":2}`).Visit(FormFuncs{Other: note}),
		parse[Form](t, `{"version":3,"until":"May"}`).Visit(FormFuncs{Other: note}), // possible without validate
		parse[Contact](t, `{"number":"1"}`).Visit(ContactFuncs{Other: note}),
		parse[Code](t, `"ab"`).Visit(CodeFuncs{Other: note}),
		parse[Code](t, `"abc"`).Visit(CodeFuncs{Other: note}),
	), &got, `["Films","New","New","Phone","Short","Text"]`)
	if _, err := films.AsBooks(); !errors.Is(err, codec.ErrOtherVariant) {
		t.Errorf("AsBooks: %v", err)
	}
	if err := films.Visit(ItemsFuncs{}); !errors.Is(err, codec.ErrUnhandledVariant) {
		t.Errorf("without a function: %v", err)
	}
}

func TestFromSetsExactlyTheValue(t *testing.T) {
	var pet Pet
	wantJSON(t, pet.FromCat(Cat{Chip: new(int64(9007199254740993))}), &pet, `{"chip":9007199254740993,"kind":"cat"}`)
	wantJSON(t, pet.FromDog(Dog{}), &pet, `{"kind":"puppy"}`)
	wantJSON(t, pet.FromDog(Dog{Kind: "dog"}), &pet, `{"kind":"dog"}`)
	wantJSON(t, pet.FromFish(Fish{}), &pet, `{"kind":"fish"}`)
	wantJSON(t, pet.FromBird(Bird{}), &pet, `{"kind":"Bird"}`)
	if err := pet.FromDog(Dog{Kind: "cat"}); err == nil {
		t.Error("a dog has become a cat")
	}
	var event Event
	wantJSON(t, event.FromLost(Lost{}), &event, `{"what":"Lost"}`)
	wantJSON(t, event.FromLent(Lent{}), &event, `{"what":"lent"}`)
	if err := event.Visit(EventFuncs{Lent: func(Lent) error { return nil }}); err != nil {
		t.Error(err)
	}
	named := parse[Named](t, `{"name":"old","address":"a"}`)
	wantJSON(t, named.FromPhone(Phone{Name: new("new")}), &named, `{"name":"new"}`)
	wantJSON(t, named.FromPhone(Phone{Number: new("1")}), &named, `{"number":"1"}`)
}

func TestConstantsAndDefaults(t *testing.T) {
	wantJSON(t, nil, Receipt{}, `{"final":true,"part":{"type":"part"},"type":"a \"`+"`receipt`"+`\"","unit":"day","version":3}`)
	in, o := LendInput{}, Options{}
	wantJSON(t, nil, []any{in.GetLimit(), in.GetSort(), in.GetTags()}, `[20,"asc",["a","b"]]`)
	wantJSON(t, nil, []any{o.GetExact(), o.GetLabel(), o.GetSizes(), o.GetRate(), o}, `[true,"none",[1,2],0.5,{}]`)
	o = parse[Options](t, `{"exact":false,"sizes":[]}`)
	wantJSON(t, nil, []any{o.GetExact(), o.GetSizes()}, `[false,[]]`)
}

// wantResponse checks the response of a function that returns loan.
func wantResponse(t *testing.T, loan Loan, want string) {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/loans", strings.NewReader("{}"))
	r.Header.Set("Content-Type", "application/json")
	Handler(API{Lend: func(context.Context, LendInput) (*Loan, error) { return &loan, nil }}, nil).ServeHTTP(w, r)
	wantJSON(t, nil, json.RawMessage(w.Body.Bytes()), want)
}

func TestUnsetNullableIsNull(t *testing.T) {
	notice := Notice{
		All: []nullable.Nullable[string]{nil}, By: map[string]Due{"a": {}},
		AdditionalProperties: map[string]*int64{"x": nil},
	}
	if err := notice.Either.FromDue(Due{}); err != nil {
		t.Fatal(err)
	}
	const want = `{"all":[null],"by":{"a":{"days":null}},"days":null,"either":{"days":null},"inline":null,"x":null}`
	wantResponse(t, Loan{Notice: &notice}, `{"notice":`+want+`}`)
	text, err := json.Marshal(notice)
	wantJSON(t, err, json.RawMessage(text), want)
}

func TestUnsetReadOnlyIsOnlyInResponses(t *testing.T) {
	text, err := json.Marshal(Loan{Shelf: &Shelf{}})
	wantJSON(t, err, json.RawMessage(text), `{"shelf":{}}`)
	var either Either
	wantJSON(t, either.FromShelf(Shelf{}), either, `{}`)

	const want = `{"shelf":{"id":0,"keeper":null,"labels":{},"titles":[]}}`
	wantResponse(t, Loan{Shelf: &Shelf{ID: new(int64)}}, want)
	wantResponse(t, parse[Loan](t, `{"shelf":{"id":0}}`), want)
	wantResponse(t, Loan{Shelf: &Shelf{}}, `{"error":{"message":"Internal server error","type":"InternalServerException","code":500}}`)
}

func TestUnsetVariantFieldsKeepTheHolders(t *testing.T) {
	own := Slip{Copies: 2, Days: nullable.NewNullableWithValue[int64](3), Marks: []string{"a"}, Name: "n", Rate: "1.5"}
	slip := own
	wantJSON(t, slip.FromFullSlip(FullSlip{}), slip, `{"copies":2,"days":3,"marks":["a"],"name":"n","rate":1.5}`)
	slip = own
	cleared := FullSlip{Days: nullable.NewNullNullable[int64](), Marks: []string{}, Rate: "0"}
	wantJSON(t, slip.FromFullSlip(cleared), slip, `{"copies":2,"days":null,"marks":[],"name":"n","rate":0}`)
}

func TestWriteOnlyIsNotSent(t *testing.T) {
	const depth = 20
	form := `{"logins":{"a":{"card":"c"%[1]s},"b":{"wall":"w","pin":"red"}},"readers":[` +
		strings.Repeat(`{"card":"c","parent":`, depth) + `{"card":"c"%[1]s}` + strings.Repeat("}", depth) + "]}"
	sent := fmt.Sprintf(form, `,"pin":"4711"`)
	records, _ := memory.New(memory.Options{})
	guard, _ := runtime.NewGuard(records, runtime.Config{})
	handler := Handler(API{Lend: func(_ context.Context, in LendInput) (*Loan, error) {
		wantJSON(t, nil, in.Body, sent) // the function can save the value
		return &in.Body, nil
	}}, guard)
	for range 2 {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/loans", strings.NewReader(sent))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set(KeyHeader, "019b2c6e-79b0-7cc3-98c4-dc0c0c07398f")
		handler.ServeHTTP(w, r)
		wantJSON(t, nil, json.RawMessage(w.Body.Bytes()), fmt.Sprintf(form, ""))
	}
}
