package starter

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/examples"
	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/repair"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// newConfig returns the configuration of examples/catalog with the project's paths and router
// substituted.
func newConfig(v values) ([]byte, error) {
	text, err := examples.Catalog.ReadFile("catalog/" + generator.ConfigFile)
	if err != nil {
		return nil, err
	}
	if v.Summaries == "" { // the last paragraph is about summaries
		text = text[:bytes.LastIndex(text, []byte("\n\n"))+1]
	}

	settings := map[string]string{"spec": v.Spec, "out": v.Package, "package": v.Package, "router": v.Router, "summaries": v.Summaries}
	for key, value := range settings {
		line, err := yaml.Marshal(map[string]string{key: value})
		if err != nil {
			return nil, err
		}
		text = regexp.MustCompile(`(?m)^`+key+`: .*\n`).ReplaceAllLiteral(text, line)
	}
	return text, nil
}

// icebergSetting matches a paragraph of newConfig's result that only Iceberg's spec needs: the
// comment, the key, and any list of names.
var icebergSetting = regexp.MustCompile(`\n(?:#.*\n)+(raw|optional|rules):(?: \[(.*)\])?\n`)

// pruneConfig removes the names that a spec lacks from newConfig's result, and any setting left
// without a name. A non-Iceberg API gets none of these settings, because its TableMetadata
// would have nothing to do with Iceberg's.
func pruneConfig(text []byte, d *document.Document) []byte {
	isIceberg := derivesFromIceberg(d)
	return icebergSetting.ReplaceAllFunc(text, func(paragraph []byte) []byte {
		match := icebergSetting.FindSubmatch(paragraph)
		key, list := string(match[1]), string(match[2])
		names := slices.DeleteFunc(strings.Split(list, ", "), func(name string) bool { return !hasName(d, key, name) })
		if !isIceberg || list != "" && len(names) == 0 {
			return nil
		}
		return bytes.Replace(paragraph, []byte("["+list+"]"), []byte("["+strings.Join(names, ", ")+"]"), 1)
	})
}

// hasName reports whether the spec defines name, an entry of the raw or optional setting.
func hasName(d *document.Document, key, name string) bool {
	if key == "raw" {
		return d.Lookup(document.SchemaPointer(name)) != nil
	}
	return repair.CheckOptional(d, name) == nil
}

// completeConfig adds the settings that the starter server requires to an existing configuration.
func (p *Project) completeConfig(config generator.Config) error {
	changes := map[string]string{}
	typedCommits := slices.DeleteFunc(slices.Clone(config.Raw), func(name string) bool {
		return name == "CommitTableRequest" || name == "CommitTransactionRequest"
	})
	if raw := union(typedCommits, "TableMetadata", "ViewMetadata"); !slices.Equal(raw, config.Raw) {
		changes["raw"] = "[" + strings.Join(raw, ", ") + "]"
	}
	if optional := union(config.Optional, "CreateViewRequest.properties"); !slices.Equal(optional, config.Optional) {
		changes["optional"] = "[" + strings.Join(optional, ", ") + "]"
	}
	if len(changes) == 0 {
		return nil
	}
	var lines []string
	for key, value := range changes {
		lines = append(lines, key+": "+value)
	}
	slices.Sort(lines)
	settings := strings.Join(lines, "\n")
	if out, _ := filepath.Rel(p.dir, config.Out); !filepath.IsLocal(out) && exists(config.Out) {
		return fmt.Errorf("other code may use %s; choose another directory for out, or set:\n%s", config.Out, settings)
	}
	text, err := textfile.Read(p.ConfigFile)
	if err != nil {
		return err
	}
	p.NextSteps = fmt.Sprintf("Updated %s with the settings that the server needs:\n%s\n\n", p.ConfigFile, settings)
	p.files[p.ConfigFile], err = mergeSettings(text, settings)
	return err
}

// union returns list followed by the names that it doesn't already contain.
func union(list []string, names ...string) []string {
	return slices.Concat(list, slices.DeleteFunc(names, func(name string) bool { return slices.Contains(list, name) }))
}

// mergeSettings adds or overwrites keys in the YAML mapping text, preserving its comments.
func mergeSettings(text, settings string) ([]byte, error) {
	var document, changes yaml.Node
	if err := yaml.Unmarshal(textfile.AcceptYAML12([]byte(text)), &document); err != nil {
		return nil, err
	}
	if err := yaml.Unmarshal([]byte(settings), &changes); err != nil {
		return nil, err
	}
	mapping := document.Content[0]
	for change := range slices.Chunk(changes.Content[0].Content, 2) {
		found := false
		for pair := range slices.Chunk(mapping.Content, 2) {
			if pair[0].Value == change[0].Value {
				pair[1] = change[1]
				found = true
			}
		}
		if !found {
			mapping.Content = append(mapping.Content, change...)
		}
	}
	return yaml.Marshal(&document)
}
