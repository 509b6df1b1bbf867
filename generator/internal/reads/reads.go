// Package reads finds the GET operations that the guard can't use to authorize a replay. The guard
// builds such a read from the mutation's request, so it can't supply any parameter that the request
// lacks.
package reads

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// Invalid is a GET operation with a required parameter that the guard may be unable to supply.
type Invalid struct {
	// ID and Path identify the GET operation.
	ID, Path string
	// Missing is the first such parameter.
	Missing plan.RequestField
}

// FindInvalid returns the invalid reads among those that the guard may send for a mutation, nearest
// first. index must be built from p.Operations.
func FindInvalid(d *document.Document, p *plan.Plan, index *plan.Index, mutation plan.Operation) (invalid []Invalid) {
	if !mutation.Idempotent {
		return nil
	}
	sent := slices.DeleteFunc(requiredFields(d, p, mutation), isDropped)
	sent = append(sent, mutation.Credentials...)
	for _, read := range candidates(index, mutation) {
		for _, field := range requiredFields(d, p, read) {
			if !slices.Contains(sent, field) {
				invalid = append(invalid, Invalid{ID: read.ID, Path: read.Path, Missing: field})
				break
			}
		}
	}
	return invalid
}

// candidates returns the GET operations that the guard may send for a mutation.
func candidates(index *plan.Index, mutation plan.Operation) (reads []plan.Operation) {
	base, own := iceberg.SplitBase(mutation.Path)
	_, load := iceberg.SplitBase(mutation.Rule.Load)
	templates := slices.Concat([]string{load}, iceberg.PathsUp(own), []string{iceberg.NamespacesPath})
	if isNonIceberg := mutation.KeyShape != ""; isNonIceberg {
		templates = slices.Concat(iceberg.ObjectsUp(mutation.Method, own))
	}
	isListed := map[string]bool{}
	for _, template := range templates {
		if op, ok := index.FindGet(base + template); ok && !isListed[op.ID] {
			isListed[op.ID] = true
			reads = append(reads, op)
		}
	}
	return reads
}

// requiredFields returns an operation's required parameters, other than path parameters.
func requiredFields(d *document.Document, p *plan.Plan, op plan.Operation) (required []plan.RequestField) {
	// OpenAPI ignores declarations of the first three, and generated handlers ignore the key on
	// reads.
	ignoredHeaders := []string{"Accept", "Content-Type", "Authorization", p.KeyHeader}
	declared := Parameters(d, op)
	for _, key := range slices.Sorted(maps.Keys(declared)) {
		in, name, _ := strings.Cut(key, " ")
		if in == "header" {
			name = http.CanonicalHeaderKey(name)
		}
		isIgnoredHeader := in == "header" && slices.Contains(ignoredHeaders, name)
		isIgnored := in == "path" || isIgnoredHeader
		if declared[key].Get("required").True() && !isIgnored {
			required = append(required, plan.RequestField{In: in, Name: name})
		}
	}
	return required
}

// Parameters returns an operation's parameter declarations, with keys such as "query pageSize".
func Parameters(d *document.Document, op plan.Operation) map[string]*document.Node {
	item := d.Root.At("paths", op.Path)
	own := item.At(strings.ToLower(op.Method), "parameters")
	parameters := map[string]*document.Node{} // the operation's override the path item's
	for _, parameter := range slices.Concat(item.Get("parameters").Elements(), own.Elements()) {
		parameter = d.Resolve(parameter)
		parameters[parameter.Get("in").Str()+" "+parameter.Get("name").Str()] = parameter
	}
	return parameters
}

// isDropped reports whether the guard omits one of the mutation's parameters from its reads.
func isDropped(field plan.RequestField) bool {
	switch field.In {
	case "header":
		return !iceberg.IsHeaderOfRead(field.Name)
	case "query":
		return !iceberg.IsQueryOfRead(field.Name)
	}
	return false
}
