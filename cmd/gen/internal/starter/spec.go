package starter

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/config/textfile"
	"github.com/onceberg/onceberg/spec"
)

const (
	specFile      = "rest-catalog-open-api.yaml"
	summariesFile = "rest-catalog-summaries.yaml"
)

var referenceToFile = regexp.MustCompile(`\$ref["']?\s*:\s*["']?[\w./]`)

// addSpecAndConfig adds a spec and a new configuration. source is the value of --spec. If it is
// empty, the project keeps its own spec if that declares keys, and otherwise gets the embedded one.
func (p *Project) addSpecAndConfig(source string, v values) error {
	own, err := textfile.ReadBytes(filepath.Join(p.dir, specFile)) // may not exist
	if source == "" && errors.Is(err, textfile.ErrTooLarge) {
		return err
	}
	text, err := readSpec(source)
	if err != nil {
		return err
	}
	if source == "" && declaresKeys(own) {
		text = own
	}
	file := cmp.Or(source, filepath.Join(p.dir, specFile))
	d, _, loadErr := document.Load(file, text)
	isNonIcebergSpec := d != nil && !derivesFromIceberg(d)
	switch v.Spec = specFile; {
	case isNonIcebergSpec && p.writesServer:
		return notIcebergError(file)
	case isNonIcebergSpec:
		if v.Spec, err = p.placeNonIcebergSpec(file, text); err != nil {
			return err
		}
	case source != "" && referenceToFile.Match(text): // a copy would not find the other files
		if v.Spec, err = relativePath(p.dir, source); err != nil {
			return err
		}
	case loadErr != nil: // the generator would blame a copy that init then removes
		return loadErr
	case !declaresKeys(text): // the server would invite retries and then apply them twice
		return noKeysError(source, text)
	case !bytes.Equal(text, own):
		for exists(filepath.Join(p.dir, v.Spec)) {
			v.Spec = "onceberg-" + v.Spec
		}
		p.addIfMissing(v.Spec, text)
	}
	if bytes.Equal(text, spec.Document()) {
		v.Summaries = summariesFile
		p.addIfMissing(summariesFile, spec.Summaries())
	}
	p.isNonIceberg = isNonIcebergSpec
	settings, err := newConfig(v)
	if d != nil && !p.writesServer {
		settings = pruneConfig(settings, d)
	}
	p.files[p.ConfigFile] = settings
	return err
}

// addConfiguredSpec adds the spec that an existing configuration names, if it is missing. source is
// the value of --spec, and replaces an existing file only if that is named like init's own copy.
// The user may have added operations to the copy, so it is backed up.
func (p *Project) addConfiguredSpec(source, target string) error {
	text, err := readSpec(source)
	if err != nil {
		return err
	}

	current, err := textfile.ReadBytes(target)
	if errors.Is(err, textfile.ErrTooLarge) {
		return err
	}
	hasTarget := err == nil
	asksForOtherSpec := source != "" && !bytes.Equal(text, current)
	isCopy := filepath.Dir(target) == p.dir && strings.ReplaceAll(filepath.Base(target), "onceberg-", "") == specFile
	// A non-Iceberg API may get its keys from the also and header settings. The generator warns
	// if it doesn't.
	servesNonIceberg := !p.writesServer && isNonIceberg(source, text) && (!hasTarget || isNonIceberg(target, current))
	p.isNonIceberg = servesNonIceberg || (!asksForOtherSpec && isNonIceberg(target, current))
	switch {
	case hasTarget && !asksForOtherSpec && p.writesServer && isNonIceberg(target, current):
		return notIcebergError(target)
	case hasTarget && !asksForOtherSpec:
		return nil
	case hasTarget && !isCopy:
		return fmt.Errorf("--spec does not replace %s; copy %s over it, or change spec in %s", target, source, p.ConfigFile)
	case !declaresKeys(text) && !servesNonIceberg:
		return noKeysError(source, text)
	case p.writesServer && isNonIceberg(source, text):
		return notIcebergError(source)
	case hasTarget && !bytes.Equal(current, spec.Document()):
		backup := target + ".old"
		for exists(backup) {
			backup += ".old"
		}
		p.files[backup] = current
	}
	p.files[target] = text
	return nil
}

// DescribeSpecCopy returns a notice if the project reads a copy of source, the value of --spec.
// Later edits to the original would otherwise be ignored silently.
func (p *Project) DescribeSpecCopy(source string) string {
	if source == "" {
		return ""
	}
	config, err := generator.ReadConfig(p.ConfigFile)
	if err != nil || isSamePath(source, config.Spec) {
		return ""
	}
	return fmt.Sprintf("gen now reads %s, a copy of %s. Make future changes in the copy.\n", config.Spec, source)
}

// readSpec reads a spec file, or returns the embedded spec if file is empty.
func readSpec(file string) ([]byte, error) {
	if file == "" {
		return spec.Document(), nil
	}
	text, err := textfile.Read(file)
	return []byte(text), err
}

func declaresKeys(text []byte) bool {
	return bytes.Contains(bytes.ToLower(text), []byte("idempotency-key"))
}

// operationInput matches the starter server's use of an operation's input type.
var operationInput = regexp.MustCompile(`\bcatalog\.(\w+)Input\b`)

// configOperation matches the generated code for getConfig, under another ID or base path too.
var configOperation = regexp.MustCompile(`\bGetConfigInput\b|GET \S*/v1/config\b`)

// checkOperations returns an error if the starter server implements operations that were not
// generated. It reads the generated code, because overlays and settings can add or remove some.
func (p *Project) checkOperations() error {
	generated, err := os.ReadFile(filepath.Join(p.generatedDir, "server.gen.go"))
	if err != nil {
		return err
	}
	// The starter compiles without this operation, and a team may serve it on its own route.
	if !configOperation.Match(generated) {
		p.NextSteps = "Engines first call getConfig (GET /v1/config), which the spec lacks or the settings omit; add it.\n" + p.NextSteps
	}
	var missing []string
	for file, text := range p.files {
		for _, match := range operationInput.FindAllStringSubmatch(string(text), -1) {
			name := match[1]
			if filepath.Ext(file) == ".go" && !bytes.Contains(generated, []byte("type "+name+"Input ")) {
				missing = append(missing, strings.ToLower(name[:1])+name[1:])
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return fmt.Errorf("the starter server needs operations that the spec lacks or the settings omit: %s; "+
		`to write your own server, run init with --generate, and then "gen stubs"`, strings.Join(slices.Compact(missing), ", "))
}
