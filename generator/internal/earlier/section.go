package earlier

import "bytes"

// heading starts the result of Aliases, which is the last section of a generated file.
const heading = "\n// The rest of this file keeps the Go names of release 0.6.\n"

// RestoredNames returns the names that Aliases added to a generated file. Methods are named
// Type.Method.
func RestoredNames(file []byte) (map[string]bool, error) {
	_, section, _ := bytes.Cut(file, []byte(heading))
	source := append([]byte("package aliases\n"), section...)
	d, err := readDeclarations([][]byte{source})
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
