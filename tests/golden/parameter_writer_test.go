package golden

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/onceberg/onceberg/generator/document"
)

func (w *requestWriter) writeParameter(p *document.Node) bool {
	name, in, style := p.Get("name").Str(), p.Get("in").Str(), p.Get("style").Str()
	for mediaType, media := range p.Get("content").Members() {
		value := w.values.draw(w.t, media.Get("schema"), 0)
		text := asciiJSON(withUnknown(value))
		w.checks[in+" "+name] = newTextCheck(text, w.addParameter(p, name, "", text))
		if mediaType == "application/json" {
			w.checks[in+" "+name] = func(received json.RawMessage) string { return difference(value, received) }
		}
		return value != nil
	}
	value := normalize(withoutUnknown(w.values.draw(w.t, p.Get("schema"), 0)))
	explode := p.Get("explode").True() || !p.Has("explode") && cmp.Or(style, "form") == "form"
	if style == "deepObject" || explode && (in == "query" || in == "cookie") {
		return w.writeEntries(p, value)
	}
	list, pairs := value, url.Values{}
	if object, isObject := value.(map[string]any); isObject {
		var elements []any
		for _, member := range sortedKeys(object) {
			elements = append(elements, member, object[member])
		}
		list = elements
		addEntries(pairs, "", object)
	}
	if in == "header" {
		list = headerValue(list)
	}
	texts, ok := elementTexts(list)
	separator := cmp.Or(map[string]string{"spaceDelimited": " ", "pipeDelimited": "|"}[style], ",")
	joined := strings.Join(texts, "")
	if !ok || separator != "," && strings.Contains(joined, separator) ||
		in == "path" && strings.Trim(joined, ".") == "" { // clients resolve the segments . and ..
		return false
	}
	sent := w.addParameter(p, name, separator, texts...)
	w.checks[in+" "+name] = newTextCheck(list, normalize(texts))
	if style == "label" || style == "matrix" || w.mayBeNested(p.Get("schema"), false) {
		whole := url.Values{name: {strings.Join(texts, separator)}}
		w.checks[in+" "+name] = newTextCheck(sent, normalize(texts), normalize(pairs), normalize(whole))
	}
	return true
}

// mayBeNested reports whether a schema allows an object or a list of lists, in which case the
// operation's function receives text or url.Values.
func (w *requestWriter) mayBeNested(schema *document.Node, inList bool) bool {
	schema = w.values.doc.Resolve(schema)
	parts := slices.Concat(schema.Get("allOf").Elements(), schema.Get("anyOf").Elements(), schema.Get("oneOf").Elements())
	return schema.Has("properties") || schema.Has("items") && (inList || w.mayBeNested(schema.Get("items"), true)) ||
		slices.ContainsFunc(parts, func(part *document.Node) bool { return w.mayBeNested(part, inList) })
}

// writeEntries writes one cookie or query entry for each element or field of value.
func (w *requestWriter) writeEntries(p *document.Node, value any) bool {
	name, in, entries := p.Get("name").Str(), p.Get("in").Str(), url.Values{}
	prefix := name
	if _, isObject := value.(map[string]any); isObject && p.Get("style").Str() != "deepObject" {
		prefix = ""
	}
	if !addEntries(entries, prefix, value) || len(entries) == 0 {
		return false
	}
	for _, key := range sortedKeys(entries) {
		for _, text := range entries[key] {
			w.addParameter(p, percentEncode(key), "", text)
		}
	}
	w.checks[in+" "+name] = func(received json.RawMessage) string {
		if !w.mayBeNested(p.Get("schema"), false) {
			return newTextCheck(value, []any{value}, normalize(entries))(received)
		}
		return newTextCheck(normalize(entries), w.Header.Get("Cookie"))(received)
	}
	return true
}

// addEntries flattens value into entries with keys such as a[b][0]. It returns false if part of
// value has no text form.
func addEntries(entries url.Values, key string, value any) bool {
	if texts, ok := elementTexts(value); ok {
		entries[key] = texts
		return true
	}
	children, isObject := value.(map[string]any)
	if list, isList := value.([]any); isList {
		children = members{}
		for i, element := range list {
			children[fmt.Sprint(i)] = element
		}
	}
	for name, child := range children {
		if key != "" {
			name = key + "[" + name + "]"
		}
		if !addEntries(entries, name, child) {
			return false
		}
	}
	return isObject || len(children) > 0
}

// addParameter encodes and joins texts, adds the result to the request, and returns it.
func (w *requestWriter) addParameter(p *document.Node, name, separator string, texts ...string) string {
	var encoded []string
	for _, text := range texts {
		encoded = append(encoded, percentEncode(text))
	}
	sent := strings.Join(encoded, strings.ReplaceAll(separator, " ", "%20"))
	switch p.Get("in").Str() {
	case "path":
		sent = map[string]string{"label": ".", "matrix": ";" + name + "="}[p.Get("style").Str()] + sent
		w.Target = strings.Replace(w.Target, "{"+name+"}", sent, 1)
	case "header":
		sent = strings.Join(texts, separator)
		w.Header.Set(name, sent)
	case "cookie":
		w.Header.Set("Cookie", strings.TrimPrefix(w.Header.Get("Cookie")+"; "+name+"="+sent, "; "))
	case "query":
		if p.Get("allowReserved").True() {
			sent = strings.ReplaceAll(sent, "%2B", "+")
		}
		start := "?"
		if strings.Contains(w.Target, "?") {
			start = "&"
		}
		w.Target += start + name + "=" + sent
	}
	return sent
}

func percentEncode(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// headerValue replaces the characters that can't appear in a header or in a header's list element.
func headerValue(value any) any {
	switch value := value.(type) {
	case []any:
		for i, element := range value {
			value[i] = headerValue(element)
		}
	case string:
		return strings.TrimSpace(strings.Map(func(r rune) rune {
			if r < ' ' || r > '~' || r == ',' {
				return '-'
			}
			return r
		}, value))
	}
	return value
}

// asciiJSON encodes value as JSON with non-ASCII characters escaped, so that it fits in a header.
func asciiJSON(value any) string {
	var text strings.Builder
	for _, r := range string(encodeJSON(value)) {
		if r < 0x7f {
			text.WriteRune(r)
			continue
		}
		for _, unit := range utf16.Encode([]rune{r}) {
			fmt.Fprintf(&text, `\u%04x`, unit)
		}
	}
	return text.String()
}

// elementTexts returns the text of each element of a list, treating any other value as a list of
// one. It returns false for an empty list, null, or nested values.
func elementTexts(value any) ([]string, bool) {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	var texts []string
	for _, element := range list {
		text, ok := scalarText(element)
		if !ok {
			return nil, false
		}
		texts = append(texts, text)
	}
	return texts, len(texts) > 0
}

func scalarText(value any) (string, bool) {
	switch value := value.(type) {
	case string:
		return value, true
	case json.Number, bool:
		return fmt.Sprint(value), true
	}
	return "", false
}

// newTextCheck returns a check that a value sent as text arrived in one of the given forms. A
// number or a boolean may also arrive as its text.
func newTextCheck(forms ...any) func(json.RawMessage) string {
	return func(received json.RawMessage) string {
		got, err := decodeJSON(received)
		if err != nil || !slices.ContainsFunc(forms, func(want any) bool { return isSameText(want, got) }) {
			return fmt.Sprintf("want one of %s, got %s", encodeJSON(forms), received)
		}
		return ""
	}
}

func isSameText(want, got any) bool {
	switch want := want.(type) {
	case []any:
		list, _ := got.([]any)
		return slices.EqualFunc(want, list, isSameText)
	case map[string]any:
		object, _ := got.(map[string]any)
		for name, value := range want {
			if !isSameText(value, object[name]) {
				return false
			}
		}
		return object != nil && len(object) == len(want)
	}
	text, _ := scalarText(want)
	return got == text || missing("", want, got) == ""
}
