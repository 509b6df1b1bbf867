// Package generator turns an OpenAPI spec that declares an idempotency key into Go models and HTTP
// handlers wired to onceberg's runtime.
//
// It runs in four stages, each in its own package:
//
//	document  parses the spec into a tree and checks it
//	repair    rewrites the tree so that the generated code compiles and loses no data
//	plan      works out each operation's key, final statuses and secret fields
//	emit      writes the Go files
//
// Start with [Settings.Render] and [Analysis.Write]. The command-line interface is cmd/gen.
package generator

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/emit"
	"github.com/onceberg/onceberg/generator/internal/collision"
	"github.com/onceberg/onceberg/generator/internal/setting"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/repair"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// Analysis is the result of the stages before emit.
type Analysis struct {
	Read     *document.Document // the spec before its repairs
	Repaired *document.Document
	Repairs  []repair.Repair
	Plan     *plan.Plan
	Warnings []string // non-fatal problems, one line for each place; see also BriefWarnings

	causes map[string]cause // by line in Warnings; only for problems with a place in the spec
	config Settings
	header string // of the key

	// These describe the whole spec, including the operations that Config.Only omits.
	isIceberg, declaresKeys bool
}

// Source reports where the settings for this analysis came from.
func (a *Analysis) Source() Source { return a.config.Source }

// ReadSpec reads the spec at path, or from stdin if path is "-". It rejects inputs over 64 MiB.
func ReadSpec(path string, stdin io.Reader) ([]byte, error) {
	if path == "-" {
		return textfile.ReadAll("standard input", stdin)
	}
	text, err := textfile.ReadBytes(path)
	if err != nil {
		return nil, fmt.Errorf("spec: %w", err)
	}
	return text, nil
}

// Analyze runs every stage before emit. Its error message has one line per problem, and lists only
// the first 20 in the spec. Problems in the spec are of type *document.Error.
func (c Settings) Analyze(spec []byte) (*Analysis, error) { return analyze(spec, c, false) }

// AnalyzeForComparison is like [Settings.Analyze], but for one side of a spec comparison. It uses
// only the settings for operation selection, Go types, validation, keys, rules, secrets and overlays.
// The spec may lack the operations in c.Only, the secret and stored fields, and overlay targets.
func (c Settings) AnalyzeForComparison(spec []byte) (*Analysis, error) {
	used := Settings{Config: DefaultConfig(), Source: c.Source}
	used.Out = "" // matches no directory, so files on disk can't affect the comparison
	used.Spec = c.Spec
	used.Header = c.Header
	used.Only = c.Only
	used.Raw = c.Raw
	used.Optional = c.Optional
	used.Rules = c.Rules
	used.Also = c.Also
	used.Except = c.Except
	used.GoNames = c.GoNames
	used.Overlays = c.Overlays
	used.ValidateRequests = c.ValidateRequests
	if c.Router == setting.RouterNone {
		used.Router = setting.RouterNone
	}
	a, err := analyze(spec, used, true)
	if err != nil {
		return nil, err
	}
	// These lists are applied afterward, because analyze rejects a name that the spec lacks.
	if len(c.SecretFields)+len(c.StoredFields) > 0 {
		lists := plan.Options{SecretFields: c.SecretFields, StoredFields: c.StoredFields}
		a.Plan.UpdateSecrets(a.simplified(), a.Repaired, lists)
	}
	if len(c.Only) > 0 {
		a.Read.RemoveUnusedComponents()
	}
	return a, nil
}

func analyze(spec []byte, c Settings, allowMissing bool) (*Analysis, error) {
	read, renamed, err := document.Load(c.Spec, spec, c.Overlays...)
	if err == nil && !allowMissing {
		err = read.UnmatchedTargets
	}
	if err != nil {
		return nil, err
	}
	a := &Analysis{Read: read, config: c, isIceberg: read.IsIceberg()}
	if err := a.chooseHeader(); err != nil {
		return nil, err
	}
	unknown := a.removeStaleEntries(allowMissing)
	a.config.Rules = a.selectedRules()
	missing := errors.Join(unknown, a.removeUnlistedOperations())
	if allowMissing {
		missing = nil
	}
	a.removeUnconvertedOperations()
	a.warn(slices.DeleteFunc(renamed, func(e *document.Error) bool { return read.Lookup(e.Pointer) == nil })...)
	extensions := findGoExtensions(read) // replaceDescriptions may remove them
	if err := c.replaceDescriptions(read); err != nil {
		return nil, c.Source.NameInError(err)
	}
	err = a.check()
	if missing != nil {
		err = errors.Join(missing, err)
	}
	if err != nil {
		return nil, err
	}
	repaired, err := a.repair()
	if err != nil {
		return nil, err
	}
	if err := a.plan(allowMissing); err != nil {
		return nil, err
	}
	a.warnAboutPaths()
	if c.Router != setting.RouterNone {
		a.warnAboutExtensions(extensions, repaired)
		a.warnAboutRawSchemas()
		a.warnAboutNonObjectVariants()
	}
	a.warnAboutRepairs(repaired.Warnings)
	a.warn(a.Plan.Warnings...)
	a.removeRepeatedWarnings()
	return a, nil
}

// removeUnconvertedOperations removes the operations in Config.Except that OpenAPI 3 can't express,
// which would otherwise be errors.
func (a *Analysis) removeUnconvertedOperations() {
	c := &a.config
	for _, at := range a.Read.Unconverted {
		if i := slices.Index(c.Except, a.Read.Lookup(at).Get("operationId").Str()); i >= 0 {
			a.warn(a.Read.Errorf(at, "the operation is not generated, because it has more than one body; to generate it, keep only one"))
			a.Read.Remove(at)
			c.Except = slices.Delete(c.Except, i, i+1)
		}
	}
}

// repair repairs a.Repaired in place and sets a.Repairs. The result's warnings include parameter
// name collisions.
func (a *Analysis) repair() (repair.Result, error) {
	c := a.config
	result, err := repair.Run(a.Repaired, repair.Options{
		Raw: c.Raw, Optional: c.Optional, GoNames: c.GoNames,
	})
	if err != nil {
		return repair.Result{}, c.Source.NameInError(err)
	}
	a.Repairs = result.Repairs
	collisions := collision.ParameterWarnings(a.Repaired, a.header, c.Source)
	result.Warnings = append(result.Warnings, collisions...)
	return result, nil
}

// simplified returns a copy of a.Read in the spelling that package plan expects.
func (a *Analysis) simplified() *document.Document {
	plain := a.Read.Clone()
	spelling.Simplify(plain)
	return plain
}

// plan sets a.Plan.
func (a *Analysis) plan(skipInvalidRules bool) (err error) {
	c := a.config
	isTableOnly := c.Router == setting.RouterNone
	a.Plan, err = plan.Build(a.simplified(), a.Repaired, plan.Options{
		Header: a.header, DeclaresKeys: a.declaresKeys, Also: c.Also, Except: c.Except,
		SecretFields: c.SecretFields, StoredFields: c.StoredFields,
		ComparedHeaders: c.ComparedHeaders, IgnoredHeaders: c.IgnoredHeaders, Rules: c.Rules, SkipInvalidRules: skipInvalidRules,
		Validate: c.ValidateRequests && !isTableOnly, Raw: c.Raw, Optional: c.Optional, TableOnly: isTableOnly, Source: c.Source,
	})
	return err
}

// Render returns the generated files. If a schema's Go type would not compile, Render falls back
// to raw JSON and records the repair and a warning in a.
func (a *Analysis) Render() ([]emit.File, error) {
	for {
		files, err := emit.Render(a.Repaired, a.Plan, emit.Options{
			Package: a.config.Package, RuntimeImport: a.config.Runtime, Router: a.config.Router,
			IsIceberg: a.isIceberg, Summarized: !a.config.usesDescriptions(), Original: a.Read,
		})
		if err == nil {
			err = checkTypes(files)
		}
		if err == nil {
			return files, nil
		}
		at, reason := locateError(a.Repaired, err)
		if at == "" {
			return nil, a.Repaired.Errorf("", "%v", err)
		}
		alternative := a.suggestInlineSpelling(err)
		a.Repairs = append(a.Repairs, repair.KeepRaw(a.Repaired, at, reason))
		// This is never grouped, because "gen report" doesn't render and so couldn't list the places.
		a.Warnings = append(a.Warnings, formatWarning(*a.Repaired.Errorf(at, "%s", a.describeRaw(at, alternative))))
	}
}

// Render validates the configuration, analyzes the spec and returns the generated files.
func (c Settings) Render(spec []byte) (*Analysis, []emit.File, error) {
	if err := c.Validate(); err != nil {
		return nil, nil, err
	}
	a, err := c.Analyze(spec)
	if err != nil {
		return nil, nil, err
	}
	files, err := a.Render()
	return a, files, err
}
