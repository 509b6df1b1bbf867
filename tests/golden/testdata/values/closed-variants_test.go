package generated

import (
	"errors"
	"testing"
)

func TestFromReplacesClosedVariant(t *testing.T) {
	var built Contact
	if err := built.FromByEmail(ByEmail{Email: "a"}); err != nil {
		t.Fatal(err)
	}
	for _, before := range []Contact{built, parse[Contact](t, `{"email":"a"}`), {Email: new("a")}} {
		contact := before
		wantJSON(t, contact.FromByPhone(ByPhone{Phone: "1"}), &contact, `{"phone":"1"}`)
		contact.Visit(ContactFuncs{Other: wantVariant(t, "ByPhone")})
		phone, err := contact.AsByPhone()
		wantJSON(t, err, phone, `{"phone":"1"}`)
		wantJSON(t, nil, before, `{"email":"a"}`)

		wantJSON(t, contact.FromByEmail(ByEmail{Email: "b"}), &contact, `{"email":"b"}`)
		contact.Visit(ContactFuncs{Other: wantVariant(t, "ByEmail")})
	}

	extended := parse[Extended](t, `{"email":"a"}`)
	wantJSON(t, extended.FromByPhone(ByPhone{Phone: "1"}), &extended, `{"phone":"1"}`)
	extended.Visit(ExtendedFuncs{Other: wantVariant(t, "ByPhone")})
}

func TestFromClearsFieldOfForbiddenType(t *testing.T) {
	contact := parse[Contact](t, `{"email":"a"}`)
	wantJSON(t, contact.FromByPager(ByPager{Pager: 1}), &contact, `{"pager":1}`)
	contact.Visit(ContactFuncs{Other: wantVariant(t, "ByPager")})
}

func TestFromKeepsSharedFields(t *testing.T) {
	contact := parse[Contact](t, `{"id":"7","email":"a"}`)
	wantJSON(t, contact.FromByPhone(ByPhone{Phone: "1"}), &contact, `{"id":"7","phone":"1"}`)
	contact.Visit(ContactFuncs{Other: wantVariant(t, "ByPhone")})

	required := parse[Named](t, `{"kind":"Mail","email":"a"}`)
	wantJSON(t, required.FromCall(Call{Phone: "1"}), &required, `{"kind":"Call","email":"a","phone":"1"}`)
}

func TestFromReplacesInnerVariant(t *testing.T) {
	nested := parse[Nested](t, `{"email":"a"}`)
	err := nested.FromDirect(parse[Direct](t, `{"phone":"1"}`))
	direct, asErr := nested.AsDirect()
	wantJSON(t, errors.Join(err, asErr), nested, `{"phone":"1"}`)
	direct.Visit(DirectFuncs{Other: wantVariant(t, "ByPhone")})
}

func TestFromKeepsFieldsThatTheInnerVariantAllows(t *testing.T) {
	for inner, want := range map[string]string{
		`{"fax":"1"}`:   `{"fax":"1","id":"7"}`,
		`{"phone":"1"}`: `{"email":"a","id":"7","phone":"1"}`,
		`{"email":"b"}`: `{"email":"b"}`,
	} {
		mixed := parse[Mixed](t, `{"id":"7","email":"a"}`)
		wantJSON(t, mixed.FromInner(parse[Inner](t, inner)), &mixed, want)
	}
}

func TestFromReplacesOpenInnerVariant(t *testing.T) {
	open := parse[Open](t, `{"id":"7","email":"a"}`)
	err := open.FromOpenDirect(parse[OpenDirect](t, `{"phone":"1"}`))
	direct, asErr := open.AsOpenDirect()
	wantJSON(t, errors.Join(err, asErr), open, `{"id":"7","phone":"1"}`)
	direct.Visit(OpenDirectFuncs{Other: wantVariant(t, "OpenPhone")})
}

func TestFromReplacesDiscriminatedVariant(t *testing.T) {
	tagged := parse[Tagged](t, `{"kind":"Mail","email":"a"}`)
	wantJSON(t, tagged.FromCall(Call{Phone: "1"}), &tagged, `{"kind":"Call","phone":"1"}`)

	partial := parse[Partial](t, `{"kind":"MAIL","email":"a"}`)
	wantJSON(t, partial.FromCall(Call{Phone: "1"}), &partial, `{"kind":"CALL","phone":"1"}`)
	partial.Visit(PartialFuncs{Other: wantVariant(t, "CALL")})
	wantJSON(t, partial.FromByPost(ByPost{Street: "s"}), &partial, `{"street":"s"}`)
	partial.Visit(PartialFuncs{Other: wantVariant(t, "ByPost")})
}

// In a package without getConfig, an application may have a method with this name.
func (*API) endpoints() {}
