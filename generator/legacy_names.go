package generator

import (
	"bytes"
	"errors"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/internal/earlier"
	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/internal/spelling"
)

// addLegacyNames appends deprecated aliases to the models for any release 0.6 names that files no
// longer declares. It skips names that the application declares in the output directory.
func (a *Analysis) addLegacyNames(files []emit.File) error {
	models := slices.IndexFunc(files, func(f emit.File) bool { return f.Name == "models.gen.go" })
	if models < 0 {
		return nil
	}
	oldFiles := a.renderUnsimplified()
	if oldFiles == nil {
		return nil
	}
	userNames, err := earlier.ReadTeamNames(a.config.Out, a.config.Package)
	if err != nil {
		return err
	}
	aliases, err := earlier.Aliases(fileTexts(oldFiles), fileTexts(files), userNames)
	files[models].Text = append(files[models].Text, aliases...)
	return err
}

func fileTexts(files []emit.File) [][]byte {
	texts := make([][]byte, len(files))
	for i, file := range files {
		texts[i] = file.Text
	}
	return texts
}

// renderUnsimplified generates code without simplifying the spec's schemas, which reproduces the
// names of release 0.6. It returns nil if simplification makes no difference, or if that release
// couldn't generate the spec either. It also returns nil if the spec expands to too many copies,
// and then adds a warning to a, because existing code may use some of their names.
func (a *Analysis) renderUnsimplified() []emit.File {
	old := &Analysis{Read: a.Read.Clone(), config: a.config}
	old.Read.Root.Set(extension.Unsimplified, document.NewBool(true))
	if old.check() != nil {
		return nil
	}
	if _, err := old.repair(); err != nil {
		if errors.Is(err, spelling.ErrTooManyCopies) {
			a.Warnings = append(a.Warnings, err.Error()+", so the code lacks deprecated aliases for the Go names that release 0.6 generated; "+
				"if your code needs such a name, use the name from the $ref's target, or declare the alias in your own file")
		}
		return nil
	}
	old.Repaired.Root.Delete(extension.Unsimplified)
	if bytes.Equal(old.Repaired.Root.JSON(), a.Repaired.Root.JSON()) {
		return nil
	}
	if old.plan(true) != nil {
		return nil
	}
	files, err := old.renderWithoutLegacyNames()
	if err != nil {
		return nil
	}
	return files
}
