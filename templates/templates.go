package templates

import "embed"

//go:embed *.tmpl oapi/*.tmpl
var files embed.FS

// Text returns the text of a template. It panics if the template does not exist.
func Text(name string) string {
	text, err := files.ReadFile(name)
	if err != nil {
		panic("templates: " + err.Error())
	}
	return string(text)
}

// Overrides returns the templates that replace those of oapi-codegen, by file name in oapi-codegen.
func Overrides() map[string]string {
	return map[string]string{
		"imports.tmpl":                         "package models\n", // package emit adds the imports
		"typedef.tmpl":                         Text("oapi/type.tmpl") + Text("getters.tmpl"),
		"additional-properties.tmpl":           Text("oapi/object.tmpl"),
		"union.tmpl":                           Text("oapi/union.tmpl"),
		"union-and-additional-properties.tmpl": Text("oapi/union-object.tmpl"),
	}
}
