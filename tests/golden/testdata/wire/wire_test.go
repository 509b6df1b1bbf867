package generated

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

// expect sends a request such as "PUT /path BODY". The status, the media type, the body and the log must contain want.
func expect(t *testing.T, api API, request string, want ...string) {
	t.Helper()
	var log bytes.Buffer
	guard, err := runtime.NewGuard(nil, runtime.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	parts := append(strings.SplitN(request, " ", 3), "")
	w, r := httptest.NewRecorder(), httptest.NewRequest(parts[0], parts[1], strings.NewReader(parts[2]))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Numbers", "1,, 2")
	Handler(api, guard).ServeHTTP(w, r)
	got := fmt.Sprintf("<%d %s %s> %s", w.Code, w.Header().Get("Content-Type"), bytes.TrimSpace(w.Body.Bytes()), &log)
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Errorf("%s: got %s, want %s", request, got, part)
		}
	}
}

func TestArraysOfUint8(t *testing.T) {
	const lamp = `{"colour":[1],"either":[2],"inline":[],"levels":[1,2],"maybe":[3],"named":{"a":[4]},"rows":[[255]]}`
	api := API{
		PutLamp: func(_ context.Context, in PutLampInput) (*Lamp, error) {
			if text, err := json.Marshal(in.Body); string(text) != lamp {
				t.Errorf("encoding/json: %s, %v", text, err)
			}
			return &in.Body, nil
		},
		PutColour: func(_ context.Context, in PutColourInput) (*Colour, error) { return &in.Body, nil },
		PutInline: func(_ context.Context, in PutInlineInput) (*Colour, error) { return &in.Body, nil },
	}
	expect(t, api, "PUT /lamp "+lamp, "<200 application/json "+lamp)
	expect(t, api, "PUT /colour [1, 2]", "<200 application/json [1,2]>")
	expect(t, api, "PUT /inline [1, 2]", "<200 application/json [1,2]>")
	expect(t, api, "PUT /colour [1,256]", "<400", "/1")
	expect(t, api, `PUT /colour "AQID"`, "<400")
}

func returning(status int, result any) API {
	return API{GetAny: func(ctx context.Context, _ GetAnyInput) (any, error) {
		runtime.SetStatus(ctx, status)
		return result, nil
	}}
}

func TestStatuses(t *testing.T) {
	for _, c := range []struct {
		status int
		result any
		want   string
	}{
		{0, nil, "<200  >"},
		{200, nil, "<200  >"},
		{200, &Cat{}, "<200  >"},
		{0, &Cat{}, `<201 application/json {"lives":0}>`},
		{0, map[string]int{}, "<201 application/json {}>"},
		{0, Home{}, "<202 application/vnd.home+json {"},
		{0, "a", "<203 text/plain a>"},
		{0, []byte("a"), "<206 image/png a>"},
		{206, []byte(nil), "<206 image/png >"},
		{201, nil, "<500"},
		{304, nil, "<304  >"},
	} {
		expect(t, returning(c.status, c.result), "GET /any", c.want)
	}
	for want, cat := range map[string]*Cat{"<200 application/json {": {}, "<204  >": nil} {
		expect(t, API{GetRange: func(context.Context, GetRangeInput) (*Cat, error) { return cat, nil }}, "GET /range", want)
	}
	api := API{GetFile: func(context.Context, GetFileInput) ([]byte, error) { return nil, nil }}
	expect(t, api, "GET /file", "<200 application/octet-stream >")
}

func TestUnsetUnions(t *testing.T) {
	for want, result := range map[string]any{
		"union Pet is not set":      &Pet{},
		"union NamedPet is not set": &NamedPet{},
		"field /pet ":               &Cage{},
		"field /pets/0 ":            &Home{Pets: []Pet{{}}},
		"field /named/0 ":           &Home{Named: []NamedPet{{}}},
		"field /rooms/a/pet ":       &Home{Rooms: map[string]Cage{"a": {}}},
		"field guest of Home:":      &Home{Guest: &Pet{}},
		"field friend:":             &NamedPet{Name: new("a"), Friend: &Pet{}},
		"With method failed":        NamedPet{}.WithCage(Cage{}),
		"field /a/pet ":             map[string]any{"a": Cage{}},
	} {
		expect(t, returning(0, result), "GET /any", "<500", want)
	}
	if err := new(Pet).FromCage(Cage{}); err == nil || !strings.Contains(err.Error(), "/pet") {
		t.Errorf("a variant with an unset union: %v", err)
	}

	named := NamedPet{Name: new("a"), WithCat: new(true)}.WithCatVariant(Cat{Lives: 9})
	expect(t, returning(0, named), "GET /any", `{"lives":9,"name":"a","withCat":true}`)

	home := &Home{}
	home.Maybes = slices.Grow(home.Maybes, 1)[:1]
	addZero(&home.Beds)
	expect(t, returning(0, home), "GET /any", `{"beds":{"a":null},"maybe":null,"maybes":[null],"named":[],"pets":[],"rooms":{}}`)
	api := API{GetMaybe: func(context.Context, GetMaybeInput) (*MaybePet, error) { return &MaybePet{}, nil }}
	expect(t, api, "GET /maybe", "<200 application/json null>")
}

func TestUnsetRawJSON(t *testing.T) {
	expect(t, returning(0, &Home{Collar: &Collar{}}), "GET /any", "<500", "field /collar/tag ")
	expect(t, returning(0, &Collar{Tag: Tag("{}")}), "GET /any", `{"anything":null,"spare":null,"tag":{}}`)
}

func addZero[T any](m *map[string]T) { *m = map[string]T{"a": *new(T)} }

func TestParameters(t *testing.T) {
	api := API{Search: func(_ context.Context, in SearchInput) (*string, error) {
		text, err := json.Marshal(in)
		return new(string(text)), err
	}}
	for query, want := range map[string]string{
		"":                `"Host":"example.com","Numbers":[1,2]`,
		"flag":            `"Flag":null`,
		"order=":          `"Order":null`,
		"count=":          `"Count":null`,
		"list=":           `"List":[]`,
		"list=1%2C2":      `"List":[1,2]`,
		"pipes=":          `"Pipes":[]`,
		"rgb=1,2,3":       "<200",
		"link=a;b+c/?d=e": `"Link":"a;b+c/?d=e"`,
		"size=":           "<400",
		"flag=no":         "<400",
		"order=left":      "<400",
		"list=1,,2":       "<400",
		"pipes=1,2":       "<400",
	} {
		expect(t, api, "GET /search?"+query, want)
	}
}
