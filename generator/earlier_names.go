package generator

import (
	"bytes"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/internal/earlier"
	"github.com/onceberg/onceberg/generator/internal/extension"
)

// addEarlierNames appends the names of release 0.6 that the files lack to the models, as deprecated aliases.
// It omits the names that the team declares in the output folder.
func (a *Analysis) addEarlierNames(files []emit.File) error {
	models := slices.IndexFunc(files, func(f emit.File) bool { return f.Name == "models.gen.go" })
	if models < 0 {
		return nil
	}
	oldFiles := a.renderUnsimplified()
	if oldFiles == nil {
		return nil
	}
	team, err := earlier.ReadTeamNames(a.config.Out, a.config.Package)
	if err != nil {
		return err
	}
	aliases, err := earlier.Aliases(oldFiles, files, team)
	files[models].Text = append(files[models].Text, aliases...)
	return err
}

// renderUnsimplified returns the code for the spec with its spellings, which has the names of release 0.6. It returns nil if no
// spelling matters, or if that code cannot be generated, because no program can have used it then.
func (a *Analysis) renderUnsimplified() []emit.File {
	old := &Analysis{Read: a.Read.Clone(), config: a.config}
	old.Read.Root.Set(extension.Unsimplified, document.NewBool(true))
	if old.check() != nil || old.repair() != nil {
		return nil
	}
	old.Repaired.Root.Delete(extension.Unsimplified)
	if bytes.Equal(old.Repaired.Root.JSON(), a.Repaired.Root.JSON()) {
		return nil
	}
	if old.plan(true) != nil {
		return nil
	}
	files, err := old.renderWithoutEarlierNames()
	if err != nil {
		return nil
	}
	return files
}
