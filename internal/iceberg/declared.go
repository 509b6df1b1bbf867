package iceberg

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Declared is a rule as written in generated code. It mirrors runtime.Rule, which documents the
// fields.
type Declared struct {
	Effect, Name, Load, UUID string
	Returns                  []string
}

// AllMembers in Declared.Returns means that a successful response has the same fields as a load.
const AllMembers = "*"

// The spellings of effects and namings in generated code and generator settings.
var (
	effectTexts = []string{
		Opaque: "unknown", Create: "create", Register: "register", Commit: "commit", Replace: "replace",
		SetProperties: "set-properties", Rename: "rename", Drop: "drop", Plan: "plan", NoChange: "none", Update: "update",
	}
	namingTexts = []string{
		Unnamed: "", InPath: "path", InBody: "body", InSourceAndDestination: "source-and-destination", InChanges: "table-changes",
	}
)

// String returns the value of Declared.Effect.
func (e Effect) String() string { return effectTexts[e] }

// String returns the value of Declared.Name.
func (n Naming) String() string { return namingTexts[n] }

// ParseEffect is the inverse of [Effect.String].
func ParseEffect(text string) (Effect, error) {
	if i := slices.Index(effectTexts, text); i >= 0 {
		return Effect(i), nil
	}
	return Opaque, fmt.Errorf("effect: %q is not one of %s", text, strings.Join(effectTexts, ", "))
}

// Resolve returns the operation that d describes, without an ID. template and status are the
// operation's path and success status. If the rule is invalid, Resolve returns an error and an
// operation with the zero Rule.
func (d Declared) Resolve(method, template string, status int) (Operation, error) {
	_, path := SplitBase(template)
	unknown := Operation{Method: method, Path: path}
	effect, err := ParseEffect(d.Effect)
	if err != nil || effect == Opaque && d.Load == "" || effect == NoChange {
		unknown.Effect = effect
		return unknown, err
	}
	name := slices.Index(namingTexts, d.Name)
	if name <= int(Unnamed) {
		return unknown, fmt.Errorf("name: %q is not one of %s", d.Name, strings.Join(namingTexts[1:], ", "))
	}
	base, read := SplitBase(d.Load)
	path, hasSameBase := cutSegments(template, base)
	if !strings.HasPrefix(read, "/") || !hasSameBase || path == "" {
		return unknown, fmt.Errorf("load: the path %q does not have the version and base path of %s", d.Load, template)
	}
	op := Operation{Method: method, Path: path, Effect: effect, Kind: KindOf(read), Name: Naming(name), Read: read, UUID: d.UUID}
	op.setResponse(d.Returns, status)
	if err := errors.Join(op.checkEffect(), op.checkName()); err != nil {
		return unknown, err
	}
	return op, nil
}

func (r *Rule) setResponse(returns []string, status int) {
	switch {
	case status == http.StatusNoContent:
		r.Response = NoDetails
	case r.Kind == Namespace, r.Effect == Drop, r.Effect == Plan:
		r.Response = Details
	case slices.Contains(returns, AllMembers):
		r.Response = Loaded
	case slices.Contains(returns, "metadata"):
		r.Response, r.Members = Metadata, returns
	default:
		r.Response = Details
	}
}

// checkEffect returns an error if the guard has no recovery for this combination of effect, kind
// and naming.
func (r Rule) checkEffect() error {
	isOther := r.Kind == Other && (r.Effect == Create && r.Name == InBody || r.Effect == Drop && r.Name == InPath ||
		r.Effect == Rename && r.Name == InSourceAndDestination)
	if isOther || r.Effect == Opaque || r.Effect == Update && r.Name == InPath || r.StandardID() != "" {
		return nil
	}
	return fmt.Errorf("effect: %s with the name in %s is not possible for the object at %s", r.Effect, r.Name, r.Read)
}

// checkName returns an error if a request doesn't supply the values needed to build the load's
// path.
func (op Operation) checkName() error {
	last := strings.LastIndex(op.Read, "/")
	collection, hasName := op.Read[:last], withoutNames(op.Read[last:]) == "/{}"
	fits := strings.Count(op.Read, "{") == 2 && hasName // the body supplies namespace and name
	switch op.Name {
	case InPath:
		_, fits = cutSegments(op.Path, op.Read)
	case InBody:
		end := max(strings.LastIndex(collection, "/"), 0)
		_, fits = cutSegments(op.Path, collection[:end])
		fits = fits && hasName && collection != "" && !strings.Contains(collection[end:], "{")
	}
	if !fits {
		return fmt.Errorf("load: a request to %s with the name in %s cannot fill in the path %s", op.Path, op.Name, op.Read)
	}
	return nil
}

// SplitBase splits a path template after its version and prefix. Without {prefix}, the base ends
// before /namespaces.
func SplitBase(template string) (base, path string) {
	const prefix = "/{prefix}"
	if i := strings.Index(template+"/", prefix+"/"); i >= 0 {
		return template[:i+len(prefix)], template[i+len(prefix):]
	}
	i := max(strings.Index(template+"/", NamespacesPath+"/"), 0)
	return template[:i], template[i:]
}

// cutSegments is like strings.CutPrefix for whole path segments, ignoring parameter names.
func cutSegments(template, start string) (rest string, ok bool) {
	head := template
	for range strings.Count(template, "/") - strings.Count(start, "/") {
		head = head[:strings.LastIndexByte(head, '/')]
	}
	if !IsSamePath(head, start) {
		return "", false
	}
	return template[len(head):], true
}

// IsSamePath reports whether two path templates are equal apart from parameter names.
func IsSamePath(a, b string) bool {
	return a == b || strings.Count(a, "/") == strings.Count(b, "/") && withoutNames(a) == withoutNames(b)
}

// KindOf returns the kind of object loaded by read, a path template relative to the prefix.
func KindOf(read string) Kind {
	switch {
	case IsSamePath(read, namespace):
		return Namespace
	case IsSamePath(read, table):
		return Table
	case IsSamePath(read, view):
		return View
	}
	return Other
}
