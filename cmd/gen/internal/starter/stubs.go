package starter

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/generator"
)

// This file handles projects that have their own server and only want the generated package.

// generateFile holds the go:generate directive. It lives in the generated package, because an empty
// directory has no application package to put it in.
const generateFile = "generate.go"

// The first line of that file marks it, so that a later run doesn't mistake it for application code.
const generateFileStart = "// Created by \"gen init\" so that \"go generate\" regenerates this package.\n"

// generateDirective matches a go:generate directive that runs gen.
var generateDirective = regexp.MustCompile(`(?m)^//go:generate (gen|go tool gen|.*/cmd/gen)([@\s]|$)`)

// stubs is the template data for the instructions on serving the generated package.
type stubs struct {
	*adoption
	// NeedsGuard is true if there is no server yet, so no other instructions create the guard.
	NeedsGuard bool
	// IsMounted is true if other instructions serve the generated package.
	IsMounted bool
}

// GuardImports returns the packages needed to create the guard and join its transaction.
func (s stubs) GuardImports() []string {
	imports := slices.Concat(s.guardImports(), s.joinImports(), []string{onceberg + "/runtime"})
	if s.IsNonIceberg {
		imports = append(imports, "os")
	}
	slices.Sort(imports)
	return imports
}

// stubTestImports are the packages that only the test written by "gen stubs" imports. That command
// edits no file, so init prepares go.mod and the vendor directory for it.
var stubTestImports = []string{"github.com/google/uuid", onceberg + "/store/memory"}

// addStubs adds the generator, its go:generate directive, and the instructions for the generated
// package.
func (p *Project) addStubs(o Options, config generator.Config, v values, code existingCode) error {
	if err := p.addGenerator(o.Spec, config, v); err != nil {
		return err
	}
	if p.adoption != nil {
		p.adoption.IsNonIceberg = p.isNonIceberg
	}
	if !code.runsGenerator {
		if err := p.addGenerateDirective(config); err != nil {
			return err
		}
	}
	if code.imports[v.GeneratedPath] {
		return nil
	}
	lines := newAdoption(v.Router, p.module.findDatabase(code), true)
	lines.Generated = &v
	lines.IsNonIceberg = p.isNonIceberg
	if !code.found {
		p.imports = lines.libraryImports()
	}
	if o.Generate {
		p.imports = append(p.imports, stubTestImports...)
	}
	isMounted := p.adoption != nil && p.adoption.Mounts()
	text, err := render("stubs.txt", stubs{adoption: lines, NeedsGuard: !code.found, IsMounted: isMounted})
	p.NextSteps += string(text)
	return err
}

// addGenerateDirective adds a file with the go:generate directive to the generated package, unless
// a previous run already did.
func (p *Project) addGenerateDirective(config generator.Config) error {
	settings, err := relativePath(config.Out, p.ConfigFile)
	if err != nil {
		return err
	}
	if strings.ContainsAny(settings, " \t") {
		settings = strconv.Quote(settings)
	}
	for name := generateFile; ; name = "onceberg_" + name {
		file := filepath.Join(config.Out, name)
		if !exists(file) {
			p.files[file] = fmt.Appendf(nil, "%s\npackage %s\n\n//go:generate go tool gen --config %s\n",
				generateFileStart, config.Package, settings)
			return nil
		}
		if text, err := os.ReadFile(file); err != nil || generateDirective.Match(text) {
			return err
		}
	}
}
