package starter

import (
	"context"
	"fmt"
	"slices"
)

// Write writes the files, calls generate if the project has a generated package, and adds the
// required modules to go.mod. It restores all files if a step fails or ctx is canceled.
func (p *Project) Write(ctx context.Context, generate func() error) error {
	return changeFiles(ctx, func(j *journal) error { return p.write(ctx, j, generate) })
}

func (p *Project) write(ctx context.Context, j *journal, generate func() error) error {
	m := p.module
	if err := m.beginChange(ctx, j); err != nil {
		return err
	}
	mustBuild, inWorkspace := p.modulesThatMustBuild(ctx)

	if err := j.write(p.files); err != nil {
		return err
	}
	if err := m.saveWithWorkspace(m.workspace.oncebergSource()); err != nil {
		return err
	}
	if err := p.renderInstructions(ctx); err != nil {
		return err
	}

	return m.withImports(p.imports, func() error {
		// Check the build before generating, because a new spec may require changes to the
		// application's code.
		if mustBuild {
			if err := m.repairBuild(ctx); err != nil {
				return err
			}
		}
		if err := p.generate(j, generate); err != nil {
			return err
		}
		if err := p.addModules(ctx, inWorkspace); err != nil {
			return m.explainSharedOnceberg(err)
		}
		return m.updateVendorDirs(ctx, j)
	})
}

// modulesThatMustBuild finds the code that compiles now and must therefore still compile with
// onceberg's dependencies. project refers to building with the project's own go.mod, and
// inWorkspace to building in the workspace.
func (p *Project) modulesThatMustBuild(ctx context.Context) (project bool, inWorkspace []*module) {
	m := p.module
	project = p.hasCode && m.buildsStandalone(ctx)
	if p.hasCode && p.adoption == nil {
		return project, nil // the workspace already has onceberg's libraries
	}

	inWorkspace = m.workspace.workingModules(ctx)
	if slices.Contains(inWorkspace, m) {
		if m.needsWorkspace {
			project = p.hasCode
		}
		return project, inWorkspace
	}
	isNew := m.original == nil && !p.hasCode
	if project || isNew {
		inWorkspace = append(inWorkspace, m)
	}
	return project, inWorkspace
}

func (p *Project) generate(j *journal, generate func() error) error {
	if p.ConfigFile == "" {
		return nil
	}
	if err := j.trackGenerated(p.generatedDir); err != nil {
		return err
	}
	if err := generate(); err != nil || !p.writesServer {
		return err
	}
	return p.checkOperations()
}

// renderInstructions prepends the instructions for an existing server to p.NextSteps.
func (p *Project) renderInstructions(ctx context.Context) error {
	if p.adoption == nil {
		return nil
	}
	if p.adoption.Database.Library == "" {
		driver, err := p.module.conflictingDriver(ctx)
		if err != nil {
			return err
		}
		p.adoption.useDriver(driver)
	}
	p.imports = append(p.imports, p.adoption.libraryImports()...)
	text, err := render("instructions.txt", p.adoption)
	p.NextSteps = string(text) + p.NextSteps
	return err
}

// addModules adds the modules that the code needs to go.mod. In a workspace, it also makes sure
// that those in mustBuild still compile.
func (p *Project) addModules(ctx context.Context, mustBuild []*module) error {
	m := p.module
	if err := m.tidy(ctx); err != nil {
		return err
	}
	w := m.workspace
	if w == nil {
		return nil
	}
	if err := w.update(ctx); err != nil {
		return err
	}
	if err := w.alignBun(ctx); err != nil {
		return err
	}
	// "go tool gen check" will run the workspace's generator, whose output may differ from this
	// binary's.
	if m.sharedOnceberg != "" && p.ConfigFile != "" {
		if _, err := w.runGo(ctx, m.dir(), "run", "-mod=readonly", onceberg+"/cmd/gen", "--config", p.ConfigFile); err != nil {
			return err
		}
	}
	for _, other := range mustBuild {
		if err := w.repairBuild(ctx, other); err != nil {
			return err
		}
	}
	return nil
}

// explainSharedOnceberg adds a likely reason to an error of the go command.
func (m *module) explainSharedOnceberg(err error) error {
	if m.sharedOnceberg == "" {
		return err
	}
	return fmt.Errorf("%w\nthe workspace uses onceberg from %s; if that is older than this gen, upgrade it first", err, m.sharedOnceberg)
}
