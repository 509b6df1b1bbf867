package generated

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
)

const asJSON = "Content-Type: application/json"

const each = `{"base":{"v":2},"digits":{"v":"1"},"flag":{"ok":true},"inline":{"v":1},"mapped":{"v":-2},"nested":{"v":2},"own":{"v":0},"stated":{"v":2}}`

func accept[T any](T) error { return nil }

func TestRequests(t *testing.T) {
	api := API{Send: func(_ context.Context, in SendInput) (*All, error) { return &in.Body, nil }}
	for _, body := range []string{each, `{"flag":{"ok":false},"inline":{"v":7},"nested":{"v":9},"stated":{"v":0}}`} {
		post(t, api, "/all", asJSON, body, "<200> "+body)
	}
	for body, want := range map[string]string{
		`{"mapped":{"v":4}}`:            "/mapped/v has the unknown value",
		`{"mapped":{"v":"1"}}`:          "/mapped/v must be an integer",
		`{"mapped":{"v":null}}`:         "/mapped/v must be an integer",
		`{"mapped":{"v":1,"days":"x"}}`: "/mapped/days must be an integer",
		`{"flag":{"ok":1}}`:             "/flag/ok must be a boolean",
		`{"digits":{"v":1}}`:            "/digits/v must be a string",
	} {
		post(t, api, "/all", asJSON, body, "<400>", want)
	}
}

func TestFromAndVisit(t *testing.T) {
	all := All{
		Base: &Base{}, Digits: &Digits{}, Flag: &Flag{}, Inline: &Inline{}, Mapped: &Mapped{}, Nested: &Nested{}, Own: &Own{}, Stated: &Stated{},
	}
	if err := all.Stated.FromFew(Few{V: 2}); err != nil {
		t.Fatal(err)
	}
	err := errors.Join(
		all.Stated.Visit(StatedFuncs{Few: accept[Few]}),
		all.Nested.FromStated(*all.Stated), all.Nested.Visit(NestedFuncs{Stated: accept[Stated]}),
		all.Base.FromSecond(Second{}), all.Base.Visit(BaseFuncs{Second: accept[Second]}),
		all.Digits.FromLeft(Left{}), all.Digits.Visit(DigitsFuncs{Left: accept[Left]}),
		all.Flag.FromBad(Bad{}), all.Flag.Visit(FlagFuncs{Bad: accept[Bad]}),
		all.Flag.FromGood(Good{}), all.Flag.Visit(FlagFuncs{Good: accept[Good]}),
		all.Inline.FromNine(Nine{}), all.Inline.Visit(InlineFuncs{Nine: accept[Nine]}),
		all.Inline.FromShort(Short{}), all.Inline.Visit(InlineFuncs{Short: accept[Short]}),
		all.Mapped.FromShort(Short{}), all.Mapped.Visit(MappedFuncs{Short: accept[Short]}),
		all.Mapped.FromLong(Long{}), all.Mapped.Visit(MappedFuncs{Long: accept[Long]}),
		all.Own.FromRight(Right{}), all.Own.Visit(OwnFuncs{Right: accept[Right]}),
		all.Own.FromLeft(Left{}), all.Own.Visit(OwnFuncs{Left: accept[Left]}),
	)
	if text, _ := json.Marshal(all); err != nil || string(text) != each {
		t.Errorf("got %s, %v", text, err)
	}
	if _, err := all.Mapped.AsShort(); err == nil {
		t.Error("AsShort accepts a Long")
	}
	if err := all.Mapped.FromLong(Long{V: 1}); err == nil {
		t.Error("FromLong accepts the value of Short")
	}
}
