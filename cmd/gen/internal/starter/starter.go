// Package starter implements "gen init" and "gen vendor".
//
// "gen init" either creates a catalog server from examples/catalog, or prepares an existing
// server's go.mod and prints instructions. [Plan] decides what to do, and [Project.Write] applies
// it, rolling back on failure. [Vendor] copies onceberg into a module.
package starter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/onceberg/onceberg/generator"
)

const onceberg = "github.com/onceberg/onceberg"

// Options holds the flags of "gen init".
type Options struct {
	Folder string
	Router string // optional
	Spec   string // path of a spec; empty for the embedded spec
	// Generate requests the generated package for an existing server. In a directory without code,
	// it also suppresses the starter server.
	Generate bool
}

// Project is a directory and the files that "gen init" will add to it.
type Project struct {
	// ConfigFile is the path of the generator's configuration, or "" if the project needs no
	// generated package.
	ConfigFile string
	// NextSteps holds the instructions to print after Write.
	NextSteps string

	dir    string
	module *module
	files  map[string][]byte // by absolute path
	// adoption is nil unless the project is an existing server that does not use onceberg yet.
	adoption *adoption
	hasCode  bool
	// writesServer is true if the project gets the starter server, which needs Iceberg's spec.
	writesServer bool
	// isNonIceberg is true if the configuration's spec isn't Iceberg's.
	isNonIceberg bool
	// imports lists the packages that the printed instructions use.
	imports      []string
	generatedDir string
}

// Plan inspects a directory and decides which files it needs, without writing anything.
func Plan(ctx context.Context, o Options) (*Project, error) {
	if !slices.Contains([]string{"", "echo", "echo5", "http"}, o.Router) {
		return nil, fmt.Errorf("--router: %q is not one of echo, echo5, http", o.Router)
	}
	dir, err := filepath.Abs(o.Folder)
	if err != nil {
		return nil, err
	}
	p := &Project{dir: dir, ConfigFile: filepath.Join(dir, generator.ConfigFile), files: map[string][]byte{}}
	if p.module, err = findModule(ctx, dir); err != nil {
		return nil, err
	}
	if err := p.module.requireOnceberg(ctx); err != nil {
		return nil, err
	}
	code, err := scanCode(dir)
	if err != nil {
		return nil, err
	}
	config, err := p.chooseConfig(o.Router, code)
	if err != nil {
		return nil, err
	}
	p.generatedDir = config.Out
	v := values{Package: config.Package, Router: config.Router}
	if v.GeneratedPath, err = p.module.importPath(config.Out); err != nil {
		return nil, fmt.Errorf("directory for the generated code: %w", err)
	}

	p.hasCode = code.found
	switch {
	case code.found:
		return p, p.addToExistingCode(o, config, v, code)
	case o.Generate:
		return p, p.addStubs(o, config, v, code)
	default:
		return p, p.addServer(o.Spec, config, v)
	}
}

// addToExistingCode plans the instructions for a directory that already contains Go code, plus the
// generated package if the user wants one.
func (p *Project) addToExistingCode(o Options, config generator.Config, v values, code existingCode) error {
	if code.imports[v.GeneratedPath] || code.imports[onceberg+"/runtime"] {
		p.NextSteps = fmt.Sprintf("The code in %s already uses onceberg and was not changed.\n", p.dir)
	} else {
		p.adoption = newAdoption(cmp.Or(o.Router, code.framework()), p.module.findDatabase(code), o.Generate)
	}

	asksForPackage := o.Generate || o.Spec != ""
	if !asksForPackage && !exists(p.ConfigFile) && !code.imports[v.GeneratedPath] {
		p.ConfigFile = ""
		return nil
	}

	if p.adoption != nil {
		p.adoption.Generated = &v
	}
	return p.addStubs(o, config, v, code)
}

// addGenerator adds gen to go.mod as a tool, along with the spec and configuration that it needs.
// source is the value of --spec.
func (p *Project) addGenerator(source string, config generator.Config, v values) error {
	if err := p.module.AddTool(onceberg + "/cmd/gen"); err != nil {
		return err
	}
	if exists(p.ConfigFile) {
		return p.addConfiguredSpec(source, config.Spec)
	}
	return p.addSpecAndConfig(source, v)
}

// chooseConfig returns the project's existing configuration, or the basic settings for a new one.
func (p *Project) chooseConfig(router string, code existingCode) (generator.Config, error) {
	if !exists(p.ConfigFile) {
		name := "catalog"
		// Skip names that the application's own packages use.
		for exists(filepath.Join(p.dir, name)) && !isGenerated(filepath.Join(p.dir, name)) {
			name += "api"
		}
		return generator.Config{Out: filepath.Join(p.dir, name), Package: name, Router: cmp.Or(router, code.router())}, nil
	}
	config, err := generator.ReadConfig(p.ConfigFile)
	if err != nil {
		return config, err
	}
	switch {
	case config.Spec == "" || config.Spec == "-":
		err = fmt.Errorf("spec must name a file; add the line \"spec: %s\"", specFile)
	case config.Router == "none":
		err = errors.New("router is none, so init has nothing to add; run gen instead")
	case router != "" && router != config.Router:
		err = fmt.Errorf("router is %s; change it, or omit --router %s", config.Router, router)
	case config.Out == p.dir && !code.found:
		err = fmt.Errorf("out must differ from the server's directory %s", p.dir)
	default:
		err = generator.Settings{Config: config}.Validate()
	}
	if err != nil {
		return config, fmt.Errorf("%s: %w", p.ConfigFile, err)
	}
	return config, nil
}

func (p *Project) addServer(source string, config generator.Config, v values) error {
	p.writesServer = true
	if _, err := p.module.importPath(p.dir); err != nil {
		return err
	}
	if err := p.addGenerator(source, config, v); err != nil {
		return err
	}
	if exists(p.ConfigFile) {
		if err := p.completeConfig(config); err != nil {
			return fmt.Errorf("%s: %w", p.ConfigFile, err)
		}
	}
	files, err := serverFiles(v)
	for name, text := range files {
		p.addIfMissing(name, text)
	}
	p.NextSteps += fmt.Sprintf("Start the server in %s with: go run .\n", p.dir)
	return err
}

func (p *Project) addIfMissing(name string, text []byte) {
	if file := filepath.Join(p.dir, name); !exists(file) {
		p.files[file] = text
	}
}
