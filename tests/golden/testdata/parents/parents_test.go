package generated

import (
	"context"
	"errors"
	"testing"
)

// keep returns a visitor function that stores its argument in dest.
func keep[T any](dest *T) func(T) error {
	return func(value T) error { *dest = value; return nil }
}

func reject[T any](T) error { return errors.New("visited the wrong variant") }

func TestParentKeepsSubtypeValues(t *testing.T) {
	type union interface {
		AsMethod() (Method, error)
		FromMethod(Method) error
	}
	for _, kind := range []string{"card", "visa", "cash", "coins", "voucher"} {
		text := `{"kind":"` + kind + `","unknown":1}`
		for _, u := range []union{&Last{}, &First{}, &Nested{}} {
			wantJSON(t, u.FromMethod(parse[Method](t, "{}")), u, `{"kind":"voucher"}`)
			wantJSON(t, u.FromMethod(parse[Method](t, text)), u, text)
			method, err := u.AsMethod()
			wantJSON(t, err, method, text)
		}
		var last, first, nested Method
		wantJSON(t, parse[Last](t, text).Visit(LastFuncs{Method: keep(&last), Other: reject[string]}), &last, text)
		wantJSON(t, parse[First](t, text).Visit(&FirstFuncs{Method: keep(&first)}), &first, text)
		wantJSON(t, parse[Nested](t, text).Visit(NestedFuncs{Method: keep(&nested)}), &nested, text)
	}
}

func TestNearestFunctionWins(t *testing.T) {
	const text = `{"kind":"visa","holder":"me"}`
	type embedded struct{ LastFuncs }
	var visa Visa
	var card Card
	var method Method
	u := parse[Last](t, text)
	wantJSON(t, u.Visit(LastFuncs{Visa: keep(&visa), Card: reject[Card], Method: reject[Method]}), &visa, text)
	wantJSON(t, u.Visit(LastFuncs{Card: keep(&card), Method: reject[Method]}), &card, text)
	wantJSON(t, u.Visit(embedded{LastFuncs{Method: keep(&method)}}), &method, text)
	for _, kind := range []string{"visa", "card", "voucher"} {
		u := parse[Last](t, `{"kind":"`+kind+`"}`)
		if err := u.Visit(LastFuncs{Cash: reject[Cash], Other: wantVariant(t, kind)}); err != nil {
			t.Error(err)
		}
	}
}

// The last value in the parent's enum still selects the parent, although it belongs to a subtype.
func TestSubtypeKeepsValueThatSelectsParent(t *testing.T) {
	const text = `{"kind":"call","number":"1"}`
	var alert Alert
	var call Call
	var channel Channel
	wantJSON(t, alert.FromCall(parse[Call](t, text)), &alert, text)
	wantJSON(t, alert.Visit(AlertFuncs{Call: keep(&call)}), &call, text)
	wantJSON(t, alert.Visit(AlertFuncs{Call: reject[Call], Channel: keep(&channel)}), &channel, text)
}

func TestNameInParentEnum(t *testing.T) {
	var pet Pet
	var cat Cat
	wantJSON(t, pet.FromAnimal(Animal{}), &pet, `{"kind":"Dog"}`)
	wantJSON(t, pet.FromAnimal(Animal{Kind: "Cat"}), &pet, `{"kind":"Cat"}`)
	wantJSON(t, pet.Visit(PetFuncs{Cat: keep(&cat), Animal: reject[Animal]}), &cat, `{"kind":"Cat"}`)

	var reply Reply
	wantJSON(t, reply.FromTree(Tree{Kind: "Oak"}), &reply, `{"kind":"Oak"}`)

	api := API{Send: func(_ context.Context, in SendInput) (*All, error) { return &in.Body, nil }}
	for body, want := range map[string]string{
		`{"pet":{"kind":"Cat","lives":9}}`:   "<200>",
		`{"pet":{"kind":"Dog"}}`:             "<200>",
		`{"pet":{"kind":"Cat","lives":"x"}}`: "/pet/lives must be an integer",
	} {
		post(t, api, "/all", "Content-Type: application/json", body, want)
	}
}
