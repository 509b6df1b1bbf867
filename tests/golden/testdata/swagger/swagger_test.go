package generated

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestLists(t *testing.T) {
	api := API{List: func(_ context.Context, in ListInput) (*string, error) {
		elements := slices.Concat(in.IDs, in.Tags, in.Points, in.Links, in.Each)
		for _, sort := range in.Sort {
			elements = append(elements, string(sort))
		}
		return new(strings.Join(elements, "|")), nil
	}}
	for target, want := range map[string]string{
		"a%2Cb%2Cc%252C":               `"a|b|c%2C"`,
		"1?tags=a%2Cb":                 `"1|a|b"`,
		"1?tags=a,b%2Cc":               `"1|a|b,c"`,
		"1?tags=Doe%2C%20Jane":         `"1|Doe, Jane"`,
		"1?tags=Doe%2C+Jane%2CRoe":     `"1|Doe, Jane|Roe"`,
		"1?tags=a%2C":                  `"1|a|"`,
		"1?tags=a%2Cb%2Cc%2Cd":         "must have at most 3 elements",
		"1?sort=id%2Cname":             `"1|id|name"`,
		"1?sort=name%2Casc":            `"1|name,asc"`,
		"1?sort=id%2Cname%2Casc%2Casc": `"1|id|name,asc|asc"`,
		"1?points=1%2C2":               `"1|1,2"`,
		"1?links=geo:48%2C2":           `"1|geo:48,2"`,
		"1?wait=5+sandwiches":          "must have the format duration",
		"1?each=a%2Cb":                 `"1|a,b"`,
		"1?wait=PT90M":                 "<200>",
		"1?wait=-1h30m0.5s":            "<200>",
		"1?wait=1.5%C2%B5s":            "<200>",
		"1?wait=3+weeks":               "<200>",
		"1?wait=soon":                  "must have the format duration",
	} {
		post(t, api, "/lists/"+target, "", "", want)
	}
}

func TestFormLists(t *testing.T) {
	api := API{Form: func(_ context.Context, in FormInput) (json.RawMessage, error) { return json.Marshal(in.Body) }}
	for body, want := range map[string]string{
		"note=a,b":             `{"note":"a,b"}`,
		"tags=a%2Cb":           `{"tags":["a","b"]}`,
		"tags=a,b%2Cc":         `{"tags":["a","b,c"]}`,
		"tags=Doe%2C+Jane":     `{"tags":["Doe, Jane"]}`,
		"tags=a%2Cb&tags=c":    `{"tags":["a,b","c"]}`,
		"tags=":                `{"tags":[]}`,
		"sort=id%2Cname%2Casc": `{"sort":["id","name,asc"]}`,
		"sort=id%2Csize":       "must be one of",
		"ids=1%2C2":            `{"ids":[1,2]}`,
		"ids=1&ids=2":          `{"ids":[1,2]}`,
		"ids=":                 `{"ids":null}`,
		"ids=1":                "must have at least 2 elements",
		"ids=1,1":              "must not contain duplicate elements",
		"ids=1,x":              "/ids/1 must be an integer",
		"words=a+b%20c,d":      `{"words":["a","b","c,d"]}`,
		"words=":               "must have at least 1 element",
		"columns=1%092":        `{"columns":[1,2]}`,
		"flags=true%7Cfalse":   `{"flags":[true,false]}`,
		"each=a,b":             `{"each":["a,b"]}`,
	} {
		post(t, api, "/forms", "Content-Type: application/x-www-form-urlencoded", body, want)
	}
}

func TestSubtypes(t *testing.T) {
	api := API{Pay: func(_ context.Context, in PayInput) (*Payment, error) {
		card, err := in.Body.AsCardPayment()
		return new(Payment{}.WithCardPayment(CardPayment{Number: card.Number})), err
	}}
	for _, kind := range []string{"card", "CardPayment"} {
		post(t, api, "/payments", "Content-Type: application/json", `{"kind":"`+kind+`","number":"1"}`, `{"kind":"card","number":"1"}`)
	}
}
