package generated

import (
	"context"
	"strings"
	"testing"
)

func TestJSONBody(t *testing.T) {
	var got *Note
	api := API{
		Three:     func(_ context.Context, in ThreeInput) error { got = in.JSONBody; return nil },
		Versioned: func(_ context.Context, in VersionedInput) error { got = in.JSONBody; return nil },
		Two:       func(_ context.Context, in TwoInput) error { got = in.JSONBody; return nil },
		Alone:     func(_ context.Context, in AloneInput) error { got = in.JSONBody; return nil },
		Anything:  func(_ context.Context, in AnythingInput) error { got = in.JSONBody; return nil },
		List:      func(_ context.Context, in ListInput) error { got = &(*in.JSONBody)[0]; return nil },
	}
	all := []string{"application/json", "Text/JSON; charset=utf-8", "application/vnd.note+json"}
	for path, mediaTypes := range map[string][]string{
		"/three": all, "/list": all, "/versioned": all, "/two": all, "/alone": {"text/json"}, "/anything": {"application/json"},
	} {
		body := `{"text":"a"}`
		if path == "/list" {
			body = "[" + body + "]"
		}
		for _, mediaType := range mediaTypes {
			got = nil
			post(t, api, path, "Content-Type: "+mediaType, body, "<204>")
			if got == nil || got.Text != "a" {
				t.Errorf("%s %s: JSONBody is %v", path, mediaType, got)
			}
			post(t, api, path, "Content-Type: "+mediaType, strings.Replace(body, "text", "other", 1), "<400>", "/text is required")
		}
	}
}

func TestOtherFieldsKeepTheirValues(t *testing.T) {
	var three ThreeInput
	var two TwoInput
	api := API{
		Three:     func(_ context.Context, in ThreeInput) error { three = in; return nil },
		Two:       func(_ context.Context, in TwoInput) error { two = in; return nil },
		Different: func(context.Context, DifferentInput) error { return nil },
		File:      func(context.Context, FileInput) error { return nil },
	}
	const note = `{"text":"a"}`
	post(t, api, "/three", "Content-Type: application/json", note, "<204>")
	if three.Body != nil || three.ApplicationWildcardPlusJSONBody.Text != "a" {
		t.Errorf("application/json: %+v", three)
	}
	post(t, api, "/three", "Content-Type: text/json", note, "<204>")
	if string(*three.Body) != note || three.ApplicationWildcardPlusJSONBody != nil {
		t.Errorf("text/json: %+v", three)
	}
	post(t, api, "/two", "Content-Type: application/x-www-form-urlencoded", "text=a", "<204>")
	if two.JSONBody.Text != "a" {
		t.Errorf("a form: %+v", two)
	}
	post(t, api, "/two", "Content-Type: application/xml", "<a/>", "<204>")
	post(t, api, "/file", "Content-Type: text/json", "{", "<204>")
	post(t, api, "/different", "Content-Type: text/json", note, "<204>")
	post(t, api, "/different", "Content-Type: text/json", "1", "<400>")
}
