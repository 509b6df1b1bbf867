package plan

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/errorlist"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// This file assigns a rule to each operation, and validates the rules in the project's
// configuration.

// Rule tells the guard what an operation does. The zero value means no rule, which gets the
// strictest treatment.
type Rule struct {
	// These fields mirror runtime.Rule.
	Effect  string   `json:"effect"`
	Name    string   `json:"name,omitempty"`
	Load    string   `json:"load,omitempty"`
	UUID    string   `json:"uuid,omitempty"`
	Returns []string `json:"returns,omitempty"`
	// LoadID is the operationId of the load. It is empty for an Iceberg operation whose load is
	// missing from the spec.
	LoadID string `json:"load_id,omitempty"`
	// Source is "iceberg" for an operation recognized by its method and path, "derived" for a rule
	// inferred from the spec's structure, and "stated" for an entry in Options.Rules.
	Source string `json:"source,omitempty"`
	// IsByID is true for an Iceberg operation that is recognizable only by its operationId, because
	// its path has extra segments after the prefix. The generated code then contains no rule, and
	// the guard recognizes the ID itself.
	IsByID bool `json:"by_id,omitempty"`
}

const (
	sourceIceberg = "iceberg"
	sourceDerived = "derived"
	sourceStated  = "stated"
)

// StatedRule is an entry of the "rules" setting, in which a project declares what an operation
// does.
//
// The guard relies less on a derived rule, on a rule with only a load, and on rules for objects
// other than namespaces, tables and views. If you implement the load, they allow only the
// following, of which the first two need an object with a UUID:
//
//   - With Config.ConsistentReads, a drop or update reruns if the load shows an unchanged UUID and
//     metadata.
//   - Without a principal, a caller with different credentials gets the replay if it can load the
//     object with the same UUID, and the load returns every property in the response.
//   - Replays get fresh secrets if the load returns them, and otherwise an error.
//
// For update, commit and replace, a rejected retry of an applied request gets "state unknown"
// instead of a 4xx.
type StatedRule struct {
	// Effect is one of these:
	//
	//	create          adds the object named in the body
	//	drop            removes the object
	//	update          changes it and writes a new metadata file
	//	rename          moves it from source to destination; not for namespaces
	//	register        acts like registerTable, on a table or view
	//	commit          acts like updateTable or commitTransaction, on tables
	//	plan            acts like planTableScan, on a table
	//	replace         acts like replaceView, on a view
	//	set-properties  acts like updateProperties, on a namespace
	//	unknown         makes any other change
	//	none            takes no key and changes nothing, so package client sends it like a read
	Effect string `yaml:"effect"`
	// Name is where the request names its object: "path", "body", "source-and-destination" or
	// "table-changes". The default depends on the effect.
	Name string `yaml:"name"`
	// Load is the operationId of the GET operation that returns the object. It must share the
	// operation's version and base path.
	Load string `yaml:"load"`
	// UUID is the property of the load's "metadata" that identifies the object. It defaults to the
	// one named after the object.
	UUID string `yaml:"uuid"`
}

func (r Rule) declared() iceberg.Declared {
	return iceberg.Declared{Effect: r.Effect, Name: r.Name, Load: r.Load, UUID: r.UUID, Returns: r.Returns}
}

// resolve returns the rule as the guard will interpret it, or the reason the guard would ignore it.
func (r Rule) resolve(op Operation) (iceberg.Operation, error) {
	return r.declared().Resolve(op.Method, op.Path, op.Status)
}

// IsSafeToRepeat reports whether an operation is known to need no key: it is a read, its rule has
// the effect "none", or it is one of Iceberg's POST operations that leave the catalog unchanged.
func (p *Plan) IsSafeToRepeat(op Operation) bool {
	if !op.Mutates() || op.Rule.Effect == iceberg.NoChange.String() {
		return true
	}
	// These have no rule if a catalog has changed the layout of their paths.
	return p.IsIceberg && slices.Contains([]string{"getToken", "reportMetrics", "signRequest"}, op.ID)
}

func (b *builder) newRuleFinder(p *Plan) ruleFinder {
	return ruleFinder{b, p, NewIndex(p.Operations), &flattener{doc: b.read, discriminated: declaredDiscriminator}}
}

// setRules assigns each mutation its rule. For Iceberg's spec, it warns about keyed operations that
// get none.
func (b *builder) setRules(p *Plan) error {
	finder := b.newRuleFinder(p)
	source := b.opts.Source
	var problems []error
	for _, id := range slices.Sorted(maps.Keys(b.opts.Rules)) {
		if _, ok := p.Find(id); !ok && !b.opts.SkipInvalidRules {
			problems = append(problems, fmt.Errorf("%s: the spec has no operation %q; %s", source.Name("rules"), id, p.suggestOperation(id)))
		}
	}
	for i, op := range p.Operations {
		rule, reason := finder.find(op)
		if stated, ok := b.opts.Rules[op.ID]; ok {
			if own, err := finder.statedRule(op, stated); err == nil {
				rule = own
			} else if !b.opts.SkipInvalidRules {
				problems = append(problems, fmt.Errorf("%s: %s: %w", source.Name("rules"), op.ID, err))
			}
		}
		b.setRule(&p.Operations[i], rule)
		if rule.Effect == "" && op.Idempotent && b.isIceberg {
			b.warn(operationPointer(op), "%s has no rule, because %s; define its rule (see %s) or, "+
				`if the server is transactional, add %[4]s`,
				op.ID, reason, rulesURL, finder.suggestRule(op, source.Where("rules")))
		}
	}
	return errorlist.Join(problems...)
}

// suggestRule describes a valid rule that assumes nothing about an operation's effect, and where to
// put it. For one on a table or view, it names the load, without which a retry with a refreshed
// token can't be given new storage credentials.
func (f ruleFinder) suggestRule(op Operation, where string) string {
	base, _ := iceberg.SplitBase(op.Path)
	for _, commit := range []string{"updateTable", "replaceView"} {
		load, err := f.loadAt(base + iceberg.ByID(commit).Read)
		if err != nil {
			continue
		}
		rule := StatedRule{Effect: iceberg.Opaque.String(), Load: load.ID}
		if _, err := f.statedRule(op, rule); err == nil {
			return fmt.Sprintf(`"%s: {effect: unknown, load: %s}" under %s, `+
				"without the load if it returns an object other than the one in its path", op.ID, load.ID, where)
		}
	}
	return fmt.Sprintf(`"%s: {effect: unknown}" under %s`, op.ID, where)
}

// setRule sets an operation's rule and the fields that depend on it.
func (b *builder) setRule(op *Operation, rule Rule) {
	op.Rule = rule
	if !op.Idempotent {
		return
	}
	// Without StateUnknown, the guard could return a 4xx for a commit that was applied.
	if slices.Contains([]string{iceberg.Commit.String(), iceberg.Replace.String(), iceberg.Update.String()}, rule.Effect) {
		op.StateUnknown = true
	}
	op.SecretHeaders = b.secretHeaders(op)
	if rule.Source != sourceIceberg {
		op.StoredFields = b.opts.StoredFields
	}
	if op.MayBeSealed = rule.Source != sourceIceberg || !b.isIceberg; op.MayBeSealed {
		op.ErrorSecrets = b.findErrorSecrets(op)
		b.setRequestSecrets(op)
	}
}

func operationPointer(op Operation) document.Pointer {
	return document.Pointer("/paths").To(op.Path, strings.ToLower(op.Method))
}

// statedRule converts an entry of Options.Rules. Errors about a key start with that key.
func (f ruleFinder) statedRule(op Operation, stated StatedRule) (Rule, error) {
	effect, err := iceberg.ParseEffect(stated.Effect)
	if err != nil {
		return Rule{}, err
	}

	statesOnlyEffect := stated == StatedRule{Effect: stated.Effect}
	needsNoLoad := effect == iceberg.Opaque || effect == iceberg.NoChange
	switch {
	case !op.Mutates():
		return Rule{}, fmt.Errorf("it is a %s, and reads need no rule", op.Method)
	case effect == iceberg.NoChange && op.Idempotent:
		return Rule{}, fmt.Errorf("effect: none is for operations without a key; also list the operation under %s", f.opts.Source.Name("except"))
	case statesOnlyEffect && needsNoLoad:
		return Rule{Effect: stated.Effect, Source: sourceStated}, nil
	case effect == iceberg.NoChange:
		return Rule{}, errors.New("effect: none cannot be combined with load, name or uuid")
	}
	return f.statedRuleWithLoad(op, effect, stated)
}

func (f ruleFinder) statedRuleWithLoad(op Operation, effect iceberg.Effect, stated StatedRule) (Rule, error) {
	load, exists := f.plan.Find(stated.Load)
	switch {
	case !f.isIceberg:
		return Rule{}, errors.New("effect: only Iceberg's spec and its extensions have rules with a load; " +
			"set runtime.Config.Reconcile instead")
	case stated.Load == "":
		return Rule{}, errors.New("load: missing; name the GET operation that returns the object")
	case !exists:
		return Rule{}, fmt.Errorf("load: the spec has no operation %q, or the setting %s omits it; %s",
			stated.Load, f.opts.Source.Name("only"), f.plan.suggestOperation(stated.Load))
	case load.Method != http.MethodGet:
		return Rule{}, fmt.Errorf("load: %s is a %s, not a GET", load.ID, load.Method)
	}
	rule := f.newRule(op, effect, f.defaultNaming(op, effect), load)
	rule.Source = sourceStated
	if stated.Name != "" {
		rule.Name = stated.Name
	}
	if stated.UUID != "" {
		rule.UUID = stated.UUID
		if !slices.Contains(f.metadataProperties(load), stated.UUID) {
			return Rule{}, fmt.Errorf("uuid: the response of %s has no property %q in \"metadata\"", load.ID, stated.UUID)
		}
	}
	resolved, err := rule.resolve(op)
	if err != nil {
		return Rule{}, err
	}
	return rule, f.checkShapes(op, resolved.Rule, load)
}

// defaultNaming returns where Iceberg's own operations with this effect carry the object's name.
func (f ruleFinder) defaultNaming(op Operation, effect iceberg.Effect) iceberg.Naming {
	switch {
	case effect == iceberg.Create, effect == iceberg.Register:
		return iceberg.InBody
	case effect == iceberg.Rename:
		return iceberg.InSourceAndDestination
	case effect == iceberg.Commit && slices.Contains(f.requestProperties(op), "table-changes"):
		return iceberg.InChanges
	}
	return iceberg.InPath
}
