package plan

import (
	"net/http"
	"path"
	"slices"
	"strings"
)

// configProperties are the properties that the generated GET /v1/config fills in. It sets either
// both or neither.
var configProperties = []struct{ name, jsonType string }{
	{"idempotency-key-lifetime", "string"},
	{"endpoints", "array"},
}

// warnAboutUnadvertisedKeys warns if a catalog accepts keys, but its generated GET /v1/config
// cannot tell engines so. The handler needs two properties that specs before Iceberg 1.11 lack.
func (b *builder) warnAboutUnadvertisedKeys(p *Plan) {
	// Without generated handlers, the guard's middleware adds the lifetime whatever the spec says.
	if !p.AcceptsKeys() || b.opts.TableOnly {
		return
	}
	finder := b.newRuleFinder(p)
	op, found := finder.findConfig()
	if !found {
		return
	}
	warn := func(problem, fix string) {
		b.warn(operationPointer(op), "GET %s %s, so its handler doesn't tell engines to send keys; "+
			"set runtime.Config.HideLifetime until every node runs the guard, and %s", op.Path, problem, fix)
	}

	finder.schemas.opts = b.opts // the raw and optional settings change the Go type
	config := finder.success(op)
	if config.unchecked {
		warn("returns raw JSON", "remove its schema from "+b.opts.Source.Where("raw"))
		return
	}
	var missing, unusable []string
	for _, property := range configProperties {
		if !slices.Contains(config.propertyNames(), property.name) {
			missing = append(missing, property.name)
		} else if !finder.schemas.isPlainOptional(config, property.name, property.jsonType) {
			unusable = append(unusable, property.name+" as an optional, non-nullable "+property.jsonType)
		}
	}
	if !hasConfigHandler(op) {
		missing = append(missing, "the operationId getConfig")
	}

	const section = "https://github.com/onceberg/onceberg/blob/main/docs/generator/README.md#advertise-keys-with-an-older-spec"
	problem := "lacks " + strings.Join(slices.Concat(missing, unusable), " and ")
	overlays := b.opts.Source.Where("overlays")
	switch {
	case len(unusable) > 0: // the manual's overlay only adds properties
		warn(problem, "correct the schema (see "+section+"), in the spec or with an overlay under "+overlays)
	case len(missing) > 0:
		warn(problem, "add the overlay from "+section+" under "+overlays)
	}
}

// isPlainOptional reports whether a property has the given type and is neither required nor
// nullable.
func (f *flattener) isPlainOptional(object flatSchema, name, jsonType string) bool {
	property := f.child(object, "properties", name)
	hasType := slices.ContainsFunc(property.parts, func(part schemaAt) bool {
		impliesType := jsonType == "array" && part.Has("items")
		return impliesType || slices.Equal(part.Get("type").Strings(), []string{jsonType})
	})
	return hasType && !property.null && !slices.Contains(f.required(object), name)
}

// findConfig returns Iceberg's config operation. Its response is the best evidence, because a
// catalog may serve its own configuration under a similar path and ID.
func (f ruleFinder) findConfig() (Operation, bool) {
	var byResponse, byRoute []Operation
	for _, op := range f.plan.Operations {
		hasConfigName := op.ID == "getConfig" || path.Base(op.Path) == "config"
		if op.Method != http.MethodGet || !hasConfigName {
			continue
		}
		names := f.success(op).propertyNames()
		hasResponse := slices.Contains(names, "defaults") && slices.Contains(names, "overrides")
		hasRoute := hasConfigHandler(op) || op.Path == "/config" || strings.HasSuffix(op.Path, "/v1/config")
		switch {
		case hasResponse && (f.isIceberg || slices.ContainsFunc(f.plan.Operations, isOnNamespaces)):
			byResponse = append(byResponse, op)
		case hasRoute && f.isIceberg:
			byRoute = append(byRoute, op)
		}
	}
	for _, candidates := range [][]Operation{byResponse, byRoute} {
		if i := slices.IndexFunc(candidates, hasConfigHandler); i >= 0 {
			return candidates[i], true
		}
		if len(candidates) > 0 {
			return candidates[0], true
		}
	}
	return Operation{}, false
}

// hasConfigHandler reports whether the generated code treats a GET as Iceberg's config operation.
func hasConfigHandler(op Operation) bool { return op.ID == "getConfig" || op.Path == "/v1/config" }

func isOnNamespaces(op Operation) bool { return strings.Contains(op.Path, "/namespaces") }
