package earlier

import (
	"bytes"

	"github.com/onceberg/onceberg/generator/emit"
)

// heading starts the result of Aliases, which is the last section of a generated file.
const heading = "\n// The rest of this file keeps the Go names of release 0.6.\n"

// RestoredNames returns the names that Aliases has added to generated files. A method has the form Type.Method.
func RestoredNames(files []emit.File) (map[string]bool, error) {
	var sections []emit.File
	for _, file := range files {
		if _, code, found := bytes.Cut(file.Text, []byte(heading)); found {
			sections = append(sections, emit.File{Name: file.Name, Text: append([]byte("package aliases\n"), code...)})
		}
	}
	d, err := readDeclarations(sections)
	if err != nil {
		return nil, err
	}
	for receiver, methods := range d.methods {
		for _, method := range methods {
			d.names[receiver+"."+method.Name.Name] = true
		}
	}
	return d.names, nil
}
