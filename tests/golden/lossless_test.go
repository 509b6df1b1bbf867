package golden

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator"
)

// checkSubjects round-trips random values of each schema through the generated package. The result
// must keep everything that the schema describes, and add nothing.
func checkSubjects(t *testing.T, program, pkg string, a *generator.Analysis, list []subject) {
	t.Helper()
	h := startHarness(t, program, pkg)
	for _, s := range list {
		t.Run(s.name, func(t *testing.T) {
			in := instances{doc: a.Read, otherCase: s.shape != ""}
			rapid.Check(t, func(t *rapid.T) {
				drawn := in.draw(t, s.schema, 0)
				if drawn == nil {
					return // nullable fields are tested with the schemas that contain them
				}
				if problem := h.roundTrip(s.name, drawn); problem != "" {
					t.Fatalf("%s\nsent %s", problem, encodeJSON(withUnknown(drawn)))
				}
			})
		})
	}
}

// harness is a child process that runs generated code and exchanges lines of JSON with the test.
type harness struct {
	in  io.Writer
	out *bufio.Reader
}

// buildHarness links the generated packages into one binary, and returns its path.
func buildHarness(t *testing.T, m *module, packages map[string][]subject) string {
	t.Helper()
	if err := os.CopyFS(m.path("lossless"), os.DirFS("testdata/lossless")); err != nil {
		t.Fatal(err)
	}
	var imports, entries strings.Builder
	for _, pkg := range sortedKeys(packages) {
		m.write(t, pkg+"/registry.go", subjectsFile(pkg, packages[pkg]))
		fmt.Fprintf(&imports, "\t%q\n", moduleName+"/"+pkg)
		fmt.Fprintf(&entries, "\t%q: %s.LosslessModels.Exchange,\n", pkg, pkg)
	}
	m.write(t, "harness/main.go", fmt.Appendf(nil, `package main

import (
	"io"
	"os"

%s)

var exchanges = map[string]func(io.Reader, io.Writer) error{
%s}

func main() {
	if err := exchanges[os.Args[1]](os.Stdin, os.Stdout); err != nil {
		panic(err)
	}
}
`, &imports, &entries))
	return m.build(t, "./harness")
}

// startHarness runs the binary for the package pkg until the test ends.
func startHarness(t *testing.T, program, pkg string) *harness {
	t.Helper()
	cmd := exec.Command(program, pkg)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the harness failed: %v", err)
		}
	})
	return &harness{in: in, out: bufio.NewReaderSize(out, 1<<20)}
}

// exchange sends call as a line of JSON, and decodes the reply into result.
func (h *harness) exchange(call, result any) error {
	if _, err := fmt.Fprintf(h.in, "%s\n", encodeJSON(call)); err != nil {
		return err
	}
	line, err := h.out.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("the harness has ended: %w", err)
	}
	return json.Unmarshal(line, result)
}

// roundTrip decodes and re-encodes a random value with a generated type. It describes how the
// result differs, or returns "" if it doesn't.
func (h *harness) roundTrip(typeName string, drawn any) string {
	call := struct {
		Type string `json:"type"`
		JSON any    `json:"json"`
	}{typeName, withUnknown(drawn)}
	var response struct {
		JSON  json.RawMessage `json:"json"`
		Error string          `json:"error"`
	}
	if err := h.exchange(call, &response); err != nil {
		return err.Error()
	}
	if response.Error != "" {
		return response.Error
	}
	return difference(drawn, response.JSON)
}

// difference describes the first part of a random value that text lacks, or else the first part
// that text adds. It returns "" if they match. Unknown fields may be present or not.
func difference(drawn any, text []byte) string {
	back, err := decodeJSON(text)
	if err != nil {
		return err.Error()
	}
	if lost := missing("", normalize(withoutUnknown(drawn)), back); lost != "" {
		return "lost: " + lost + "\ngot  " + string(text)
	}
	if added := missing("", back, normalize(withUnknown(drawn))); added != "" {
		return "added: " + added + "\ngot  " + string(text)
	}
	return ""
}

// normalize round-trips a value through JSON, which replaces invalid UTF-8.
func normalize(v any) any {
	back, err := decodeJSON(encodeJSON(v))
	if err != nil {
		panic(err)
	}
	return back
}
