package generated

import (
	"context"
	"strings"
	"testing"
)

func accept[T any](context.Context, T) error { return nil }

func TestNaNAndInfinity(t *testing.T) {
	api := API{Parameters: accept[ParametersInput], Flat: accept[FlatInput], Deep: accept[DeepInput], Parts: accept[PartsInput]}
	api.Styles = accept[StylesInput]
	api.Cookies = accept[CookiesInput]
	const path = "/parameters/1/.1?"
	const form = "Content-Type: application/x-www-form-urlencoded"
	const parts = "Content-Type: multipart/form-data; boundary=b"
	const part = "--b\r\nContent-Disposition: form-data; name="
	for _, request := range [][3]string{
		{"/parameters/#/.1"},
		{"/parameters/1/.#"},
		{path + "q=#&flag=True&word=NaN"},
		{path + "list=1&list=#"},
		{path + "some=1&some=#"},
		{path + "mixed=#"},
		{path + "deep[other]=#"},
		{path + "deep[one][x]=#&deep[one][name]=NaN"},
		{path + "deep[rows][0][xs][]=#"},
		{path + "joined=name,Inf,x,#"},
		{path + "x=#&unknown=NaN"},
		{path, "H: #"},
		{path, "Pairs: name,NaN,x,#"},
		{path, "Pairs: x,#,name,two words"},
		{path, "Pairs: x,#,name,"},
		{path, "Pairs: x,#,name,a=b"},
		{"/styles/.1.#.2/.x=1/.x,1/;matrix=x,1"},
		{"/styles/.1/.x=#.name=NaN/.x,1/;matrix=x,1"},
		{"/styles/.1/.name=setup.inf.x=#/.x,1/;matrix=x,1"},
		{"/styles/.1/.x=1/.x,#,name,x.inf/;matrix=x,1"},
		{"/styles/.1/.x=1/.name.a.b.x.#/;matrix=x,1"},
		{"/styles/.1/.x=1/.x,1/;matrix=x,#,name,NaN"},
		{"/styles/.1/.x=1/.name,a%2Cb,x,#/;matrix=x,1"},
		{"/styles/.1/.x=1/.x,1/;matrix=name,a%2Cb,x,#"},
		{"/styles/.1/.x=1/.x,1/;matrix=x%2C#"},
		{path, "Cookie: c=#"},
		{path, "Cookie: words=name,a%2Cb,x,#"},
		{"/cookies", "Cookie: name=NaN; x=#"},
		{"/cookies", "Cookie: %78=#"},
		{"/cookies", `Cookie: x="#"`},
		{"/flat", form, "x=#&name=NaN"},
		{"/flat", form, "xs=1&xs=#"},
		{"/deep", form, "other=#"},
		{"/deep", form, "rows[0].x=#&one[name]=NaN&one.name=Nan"},
		{"/parts", parts, part + "name\r\n\r\nNaN\r\n" + part + "x\r\n\r\n#\r\n--b--\r\n"},
	} {
		for number, want := range map[string]string{
			"1.5": "<204>", "-1e39": "<204>", "NaN": "<400>", "inf": "<400>", "-Infinity": "<400>",
		} {
			fill := strings.NewReplacer("#", number).Replace
			post(t, api, fill(request[0]), fill(request[1]), fill(request[2]), want)
		}
	}

	post(t, api, "/cookies", "Cookie: x=%2BInf", "", "<400>")

	// A float64 would turn this number into infinity, but a text keeps it.
	post(t, api, path+"q=1e999", "", "", "<400>")
	post(t, api, path+"list=1e999", "", "", "<400>")
	post(t, api, "/flat", form, "x=1e999", "<400>")
	post(t, api, path+"deep[other]=1e999", "", "", "<204>")
}
