package templates

import "embed"

//go:embed *.tmpl oapi/*.tmpl
var files embed.FS

// Text returns the source of the named template. It panics if there is no such template.
func Text(name string) string {
	text, err := files.ReadFile(name)
	if err != nil {
		panic("templates: " + err.Error())
	}
	return string(text)
}

// Overrides returns the templates that replace oapi-codegen's own, keyed by its file names.
func Overrides() map[string]string {
	return map[string]string{
		"imports.tmpl":                         "package models\n", // package emit adds the imports
		"typedef.tmpl":                         Text("oapi/type.tmpl") + Text("getters.tmpl"),
		"additional-properties.tmpl":           Text("oapi/object.tmpl"),
		"union.tmpl":                           Text("oapi/union.tmpl"),
		"union-and-additional-properties.tmpl": Text("oapi/union-object.tmpl"),
	}
}
