// Package starter prepares the files of "gen init": a new catalog server, or the generator's
// configuration for an existing server.
//
// The files of examples/catalog that have a template in this package are its output. After a change
// of a template, "go test ./internal/starter -update" writes them again.
package starter

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/spec"
)

const (
	onceberg      = "github.com/onceberg/onceberg"
	specFile      = "rest-catalog-open-api.yaml"
	summariesFile = "rest-catalog-summaries.yaml"
)

// Options has the flags of "gen init".
type Options struct {
	Folder string
	Router string // optional
	Spec   string // path of a spec; empty for the embedded spec
}

// Project is a folder with the files that "gen init" adds to it.
type Project struct {
	// ConfigFile is the path of the generator's configuration.
	ConfigFile string
	// NextSteps is the text for the user after the files are written.
	NextSteps string

	folder string
	module *module
	files  map[string][]byte // by absolute path
}

// Plan reads a folder and decides which files it needs. It writes nothing.
func Plan(ctx context.Context, o Options) (*Project, error) {
	if !slices.Contains([]string{"", "echo", "echo5", "http"}, o.Router) {
		return nil, fmt.Errorf("--router: %q is not one of echo, echo5, http", o.Router)
	}
	folder, err := filepath.Abs(o.Folder)
	if err != nil {
		return nil, err
	}
	p := &Project{folder: folder, ConfigFile: filepath.Join(folder, generator.ConfigFile), files: map[string][]byte{}}
	if p.module, err = findModule(ctx, folder); err != nil {
		return nil, err
	}
	code, err := scanCode(folder)
	if err != nil {
		return nil, err
	}
	config, err := p.chooseConfig(o.Router, code)
	if err != nil {
		return nil, err
	}
	v := values{Package: config.Package, Router: config.Router}
	if v.GeneratedPath, err = p.module.importPath(config.Out); err != nil {
		return nil, fmt.Errorf("folder for the generated code: %w", err)
	}
	if v.ImportPath, err = p.module.importPath(folder); err != nil {
		return nil, err
	}
	if err := p.addSpec(o.Spec, config.Spec, &v); err != nil {
		return nil, err
	}
	text, err := render(generator.ConfigFile, v)
	if err != nil {
		return nil, err
	}
	p.addIfMissing(generator.ConfigFile, text)
	return p, p.addServer(v, code)
}

// chooseConfig returns the configuration of the folder, or the main settings of a new configuration.
func (p *Project) chooseConfig(router string, code existingCode) (generator.Config, error) {
	if !exists(p.ConfigFile) {
		name := "catalog"
		for exists(filepath.Join(p.folder, name)) && !isGenerated(filepath.Join(p.folder, name)) { // the team's own package
			name += "api"
		}
		return generator.Config{
			Spec: filepath.Join(p.folder, specFile), Out: filepath.Join(p.folder, name), Package: name, Router: cmp.Or(router, code.router()),
		}, nil
	}
	config, err := generator.ReadConfig(p.ConfigFile)
	if err != nil {
		return config, err
	}
	switch {
	case config.Spec == "" || config.Spec == "-":
		err = fmt.Errorf("spec must name a file; add the line \"spec: %s\"", specFile)
	case router != "" && router != config.Router:
		err = fmt.Errorf("router is %s; change it, or omit --router %s", config.Router, router)
	case config.Out == p.folder && !code.found:
		err = fmt.Errorf("out must be another folder than the server's folder %s", p.folder)
	default:
		err = config.Validate()
	}
	if err != nil {
		return config, fmt.Errorf("%s: %w", p.ConfigFile, err)
	}
	return config, nil
}

var referenceToFile = regexp.MustCompile(`\$ref["']?\s*:\s*["']?[\w./]`)

// addSpec copies the spec in source to target, and sets the paths in v. If source is empty, it keeps
// an existing target, and otherwise uses the embedded spec.
func (p *Project) addSpec(source, target string, v *values) (err error) {
	text := spec.Document()
	if source != "" || exists(target) {
		if text, err = generator.ReadSpec(cmp.Or(source, target), os.Stdin); err != nil {
			return err
		}
		if _, err := generator.ParseSpec(cmp.Or(source, target), text); err != nil {
			return err
		}
	}
	v.Spec = specFile
	if bytes.Equal(text, spec.Document()) && !exists(p.ConfigFile) {
		v.Summaries = summariesFile
		p.addIfMissing(summariesFile, spec.Summaries())
	}
	current, missing := os.ReadFile(target)
	switch {
	case bytes.Equal(text, current):
	case referenceToFile.Match(text) && !exists(p.ConfigFile): // a copy would not find the other files
		v.Spec, err = relativePath(p.folder, source)
	case missing == nil && target != filepath.Join(p.folder, specFile):
		return fmt.Errorf("--spec does not replace %s; change spec in %s", target, p.ConfigFile)
	default:
		p.files[target] = text
	}
	return err
}

// addServer adds the source files of a server if the folder has no code, and sets NextSteps.
func (p *Project) addServer(v values, code existingCode) error {
	switch {
	case code.imports[v.GeneratedPath]:
		p.NextSteps = fmt.Sprintf("The code in %s already uses the generated package, and is unchanged.\n", p.folder)
		return nil
	case code.found:
		text, err := render("instructions.txt", v)
		p.NextSteps = string(text)
		return err
	}
	files, err := serverFiles(v)
	for name, text := range files {
		p.addIfMissing(name, text)
	}
	p.NextSteps = fmt.Sprintf("Start the server in %s with: go run .\n", p.folder)
	return err
}

func (p *Project) addIfMissing(name string, text []byte) {
	if file := filepath.Join(p.folder, name); !exists(file) {
		p.files[file] = text
	}
}

// Write writes the files and calls generate. If that fails, it restores the files. At the end it
// adds the modules that the code needs to go.mod.
func (p *Project) Write(ctx context.Context, generate func() error) error {
	p.files[p.module.Syntax.Name] = p.module.text()
	if err := writeFiles(p.files, generate); err != nil {
		return err
	}
	return p.module.tidy(ctx)
}
