package starter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// This file tells the team what a command has done to its go.mod.

// DescribeModule returns the paragraphs about go.mod after Write: the changed requirements, and the command that makes
// the module independent of a clone. It is empty if there is nothing to say.
func (p *Project) DescribeModule() string {
	now, err := p.module.reread()
	if err != nil { // Write has failed, and has removed the new file
		return ""
	}
	text := describeChanges(p.module.original, now)
	if clone := replacement(now); clone != "" && clone != "./"+copyFolder {
		text += fmt.Sprintf("\ngo.mod takes onceberg from %s, so the module builds only where that folder exists.\n"+
			"Before you push it, copy onceberg into the module with: gen vendor\n", clone)
	}
	return text
}

// replacement returns the folder from which a module takes onceberg, or an empty string.
func replacement(file *modfile.File) string {
	for _, r := range file.Replace {
		if r.Old.Path == onceberg && r.New.Version == "" {
			return r.New.Path
		}
	}
	return ""
}

// describeChanges returns a paragraph with each direct requirement that differs between two versions of a go.mod.
// before is nil for a new module.
func describeChanges(before, after *modfile.File) string {
	if before == nil {
		return ""
	}
	isDirect := map[string]bool{"go": true, "toolchain": true}
	versionsIn := func(file *modfile.File) map[string]string {
		versions := map[string]string{}
		if file.Go != nil {
			versions["go"] = file.Go.Version
		}
		if file.Toolchain != nil {
			versions["toolchain"] = file.Toolchain.Name
		}
		for _, r := range file.Require {
			versions[r.Mod.Path], isDirect[r.Mod.Path] = r.Mod.Version, isDirect[r.Mod.Path] || !r.Indirect
		}
		return versions
	}
	old, now := versionsIn(before), versionsIn(after)
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(isDirect)) {
		if isDirect[name] && old[name] != now[name] {
			fmt.Fprintf(&lines, "  %s %s -> %s\n", name, cmp.Or(old[name], "none"), cmp.Or(now[name], "none"))
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	return "\nThese requirements in go.mod have changed:\n" + lines.String()
}
