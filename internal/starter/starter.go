// Package starter prepares the files of "gen init": a new catalog server, or the generator's
// configuration for an existing server.
//
// The files of examples/catalog that have a template in this package are its output. After a change
// of a template, "go test ./internal/starter -update" writes them again.
package starter

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/onceberg/onceberg/generator"
)

const onceberg = "github.com/onceberg/onceberg"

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
	if exists(p.ConfigFile) {
		err = p.addConfiguredSpec(o.Spec, config.Spec)
	} else {
		err = p.addSpecAndConfig(o.Spec, v)
	}
	if err != nil {
		return nil, err
	}
	return p, p.addServer(v, code)
}

// chooseConfig returns the configuration of the folder, or the main settings of a new configuration.
func (p *Project) chooseConfig(router string, code existingCode) (generator.Config, error) {
	if !exists(p.ConfigFile) {
		name := "catalog"
		for exists(filepath.Join(p.folder, name)) && !isGenerated(filepath.Join(p.folder, name)) { // the team's own package
			name += "api"
		}
		return generator.Config{Out: filepath.Join(p.folder, name), Package: name, Router: cmp.Or(router, code.router())}, nil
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
