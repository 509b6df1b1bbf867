// Package report implements "gen report" and "gen diff". [New] describes a spec's operations, their
// idempotency keys and the repairs, and [Compare] lists the differences between two specs.
package report

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/internal/reads"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/repair"
)

// Report describes a spec. "gen report" writes it as text or JSON.
type Report struct {
	Spec       Spec            `json:"spec"`
	Operations []Operation     `json:"operations"`
	Repairs    []repair.Repair `json:"repairs"`
	Warnings   []string        `json:"warnings"`
}

// Spec describes a spec as a whole.
type Spec struct {
	File       string `json:"file"`
	Title      string `json:"title"`
	Version    string `json:"version"`
	OpenAPI    string `json:"openapi"`
	SHA256     string `json:"sha256"`
	Operations int    `json:"operations"`
	Declaring  int    `json:"declaring"`  // mutations that declare the key in the spec
	Idempotent int    `json:"idempotent"` // operations that accept a key, as configured
	KeyHeader  string `json:"key_header"`
	// Excluded counts the mutations that declare the key but are listed under except.
	Excluded int `json:"excluded,omitempty"`
}

// Operation describes an operation.
type Operation struct {
	ID               string   `json:"id"`
	Method           string   `json:"method"`
	Path             string   `json:"path"`
	Idempotent       bool     `json:"idempotent"`
	DeclaredAt       string   `json:"declared_at"` // as in plan.Operation
	FinalStatuses    []string `json:"final_statuses"`
	ReleasedStatuses []string `json:"released_statuses"`
	StateUnknown     bool     `json:"state_unknown"`
	// SecretFields lists what a record omits or encrypts: JSON pointers into the body, then header names.
	SecretFields []string `json:"secret_fields"`
	// Sealed is true if a response with one of SecretFields is stored encrypted.
	Sealed bool `json:"sealed,omitempty"`
	// Rule tells the guard what the operation does. It is nil if the operation has none.
	Rule *plan.Rule `json:"rule,omitempty"`
	// ComparedHeaders are the headers and cookies that a retry must repeat.
	ComparedHeaders []string `json:"compared_headers,omitempty"`

	isNonIceberg bool // the operation has a key and is not part of a catalog API
	hasPassword  bool
	status       int // the default success status
	invalidReads []reads.Invalid
	source       generator.Source
}

// New returns the report for an analyzed spec.
func New(a *generator.Analysis) Report {
	r := Report{Spec: Describe(a), Operations: []Operation{}, Repairs: a.Repairs, Warnings: append([]string{}, a.Warnings...)}
	index := plan.NewIndex(a.Plan.Operations)
	for _, op := range a.Plan.Operations {
		var compared []string
		for _, field := range op.Selectors {
			compared = append(compared, field.Name)
		}
		r.Operations = append(r.Operations, Operation{
			ID: op.ID, Method: op.Method, Path: op.Path, Idempotent: op.Idempotent, DeclaredAt: op.DeclaredAt,
			FinalStatuses: op.FinalStatuses, ReleasedStatuses: op.ReleasedStatuses, StateUnknown: op.StateUnknown,
			SecretFields: op.SecretFields(), Sealed: op.IsSealed(), ComparedHeaders: compared, Rule: ruleOf(op),
			status: op.Status, isNonIceberg: op.KeyShape != "", hasPassword: len(op.Passwords) > 0,
			invalidReads: reads.FindInvalid(a.Repaired, a.Plan, index, op), source: a.Source(),
		})
	}
	return r
}

// Describe summarizes a spec, including its version and number of operations.
func Describe(a *generator.Analysis) Spec {
	s := Spec{
		File: a.Read.File, Title: a.Plan.Title, Version: a.Plan.Version, OpenAPI: a.Plan.OpenAPI, SHA256: a.Read.SHA256,
		Operations: len(a.Plan.Operations), Declaring: a.Plan.CountMutationsWithKey(), KeyHeader: a.Plan.KeyHeader,
	}
	for _, op := range a.Plan.Operations {
		if op.Idempotent {
			s.Idempotent++
		} else if op.DeclaresKey() {
			s.Excluded++
		}
	}
	return s
}

// String returns the title, version and number of operations. The operations that gen gives a key
// and those excluded by except are counted separately, so that they can't cancel out.
func (s Spec) String() string {
	start := fmt.Sprintf("%s %s: %s", s.Title, s.Version, count(s.Operations, "operation", "operations"))
	declaring := count(s.Declaring, "declares", "declare") + " " + s.KeyHeader
	// Callers that build a Spec may leave Excluded unset.
	excluded := max(s.Excluded, s.Declaring-s.Idempotent)
	added := s.Idempotent - s.Declaring + excluded
	switch {
	case added > 0 && excluded > 0:
		return fmt.Sprintf("%s, %d idempotent (%s, and gen adds %d and excludes %d)",
			start, s.Idempotent, declaring, added, excluded)
	case added > 0:
		return fmt.Sprintf("%s, %d idempotent (%s, and gen adds %d)", start, s.Idempotent, declaring, added)
	case excluded > 0:
		return fmt.Sprintf("%s, %d idempotent (%s, but the configuration excludes %d)", start, s.Idempotent, declaring, excluded)
	}
	return fmt.Sprintf("%s, %s, %d idempotent", start, declaring, s.Idempotent)
}

// count formats n with the singular or plural form.
func count(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}

// WriteJSON writes a report or a comparison as indented JSON.
func WriteJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}
