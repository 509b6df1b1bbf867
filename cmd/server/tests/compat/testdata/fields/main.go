// Command fields prints the path and the type of each field in the JSON reports, and the keys of onceberg.yaml.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
)

func main() {
	for name, value := range map[string]any{
		"conform": new(conformance.Report), "conform engine": new(conformance.EngineReport),
		"grade": new(conformance.Grade), "gen report": new(report.Report), "gen diff": new(report.Diff),
	} {
		fill(reflect.ValueOf(value).Elem())
		text, err := json.Marshal(value)
		if r, ok := value.(interface{ WriteJSON(io.Writer) error }); ok { // adds the summary
			var buffer bytes.Buffer
			err = r.WriteJSON(&buffer)
			text = buffer.Bytes()
		}
		var decoded any
		if err := errors.Join(err, json.Unmarshal(text, &decoded)); err != nil {
			panic(err)
		}
		printPaths(name+": ", decoded)
	}
	for field := range reflect.TypeFor[generator.Config]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		fmt.Println("onceberg.yaml:", key)
	}
}

// fill sets all fields, so that the encoder omits none.
func fill(v reflect.Value) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	}
}

func printPaths(path string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for name, member := range value {
			printPaths(path+"."+name, member)
		}
	case []any:
		for _, item := range value {
			printPaths(path+"[]", item)
		}
	default:
		fmt.Printf("%s %T\n", path, value)
	}
}
