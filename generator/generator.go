// Package generator reads an OpenAPI spec that declares an idempotency key, and writes Go code: models, HTTP handlers,
// and their connection to onceberg's runtime.
//
// It works in four stages, each in a package of its own:
//
//	document  parses the spec into a tree and checks it
//	repair    changes the tree so that the generated code compiles and keeps all data, or refuses the spec
//	plan      lists the operations: which accept a key, which statuses are final, which fields are secret
//	emit      writes the Go files
//
// cmd/gen is the command line.
package generator

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/repair"
)

// Analysis is the result of the stages before emit.
type Analysis struct {
	Read     *document.Document // the spec before its repairs
	Repaired *document.Document
	Repairs  []repair.Repair
	Plan     *plan.Plan

	config Config
}

// ReadSpec reads the file that contains the spec. The path "-" is standard input.
func ReadSpec(path string, stdin io.Reader) ([]byte, error) {
	if path == "-" {
		return io.ReadAll(stdin)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("spec: %w", err)
	}
	return text, nil
}

// ParseSpec parses and checks a spec. file is its name in error messages.
func ParseSpec(file string, spec []byte) (*document.Document, error) {
	d, err := document.Parse(file, spec)
	if err != nil {
		return nil, err
	}
	return d, d.Check()
}

// Analyze runs all stages before emit. An error in the spec is a *document.Error.
func Analyze(spec []byte, c Config) (*Analysis, error) {
	read, err := ParseSpec(c.Spec, spec)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(c.removeUnlistedOperations(read), c.replaceDescriptions(read)); err != nil {
		return nil, err
	}
	repaired := read.Clone()
	repairs, err := repair.Apply(repaired, repair.Options{Raw: c.Raw, Optional: c.Optional, Renames: c.Renames})
	if err != nil {
		return nil, err
	}
	p, err := plan.Build(read, repaired, plan.Options{
		Header: c.Header, Also: c.Also, Except: c.Except, SecretFields: c.SecretFields, StoredFields: c.StoredFields,
		Validate: c.ValidateRequests, Raw: c.Raw, Optional: c.Optional,
	})
	if err != nil {
		return nil, err
	}
	return &Analysis{Read: read, Repaired: repaired, Repairs: repairs, Plan: p, config: c}, nil
}

// Render returns the generated files.
func (a *Analysis) Render() ([]emit.File, error) {
	files, err := emit.Render(a.Repaired, a.Plan, emit.Options{
		Package: a.config.Package, RuntimeImport: a.config.Runtime, Router: a.config.Router,
	})
	if err != nil {
		return nil, a.locateDuplicateType(err)
	}
	return files, a.checkTypes(files)
}

// Render checks the configuration, analyses the spec and returns the generated files.
func Render(spec []byte, c Config) (*Analysis, []emit.File, error) {
	if err := c.Validate(); err != nil {
		return nil, nil, err
	}
	a, err := Analyze(spec, c)
	if err != nil {
		return nil, nil, err
	}
	files, err := a.Render()
	return a, files, err
}

// Generate writes the generated files into the configured folder. If it fails, the folder is unchanged.
func Generate(spec []byte, c Config) (*Analysis, error) {
	a, files, err := Render(spec, c)
	if err != nil {
		return nil, err
	}
	return a, emit.Write(c.Out, files)
}

// Check compares the files in the configured folder with those that Generate would write.
func Check(spec []byte, c Config) ([]emit.StaleFile, error) {
	_, files, err := Render(spec, c)
	if err != nil {
		return nil, err
	}
	return emit.FindStale(c.Out, files)
}

// removeUnlistedOperations removes the operations that Config.Only does not list. An empty list keeps all.
func (c Config) removeUnlistedOperations(d *document.Document) error {
	if len(c.Only) == 0 {
		return nil
	}
	missing := slices.Clone(c.Only)
	for _, item := range d.PathItems() {
		for _, method := range document.Methods {
			id := item.At(method, "operationId").Str()
			if !slices.Contains(c.Only, id) {
				item.Delete(method)
			}
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == id })
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("only: the spec has no operation %s", strings.Join(missing, ", "))
	}
	return nil
}

// replaceDescriptions replaces the descriptions in the spec by the texts that Config.DocComments selects. oapi-codegen
// writes descriptions as doc comments.
func (c Config) replaceDescriptions(d *document.Document) error {
	if c.DocComments == FromSpec || c.DocComments == "" {
		return nil
	}
	d.RemoveProse()
	if c.DocComments == NoComments {
		return nil
	}
	var summaries struct{ Operations, Schemas map[string]string }
	if err := readYAML(c.Summaries, &summaries); err != nil {
		return fmt.Errorf("summaries: %w", err)
	}
	for _, item := range d.PathItems() {
		for _, method := range document.Methods {
			op := item.Get(method)
			if text := summaries.Operations[op.Get("operationId").Str()]; text != "" {
				op.Set("summary", document.NewString(text))
			}
		}
	}
	for name, schema := range d.Root.At("components", "schemas").Members() {
		if text := summaries.Schemas[name]; text != "" && !schema.Has("$ref") {
			schema.Set("description", document.NewString(text))
		}
	}
	return nil
}

// readYAML reads a YAML file into a struct. It returns an error if the struct has no field for a key.
func readYAML(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(into); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
