package stubs

import (
	"cmp"
	"go/ast"
	"maps"
	"slices"
	"strings"
)

// serverType is the type that receives the stubs.
type serverType struct {
	Name string
	// Receiver and ReceiverType follow the type's existing methods.
	Receiver, ReceiverType string
	// IsNew is true if this run declares the type.
	IsNew bool
	// API, Mount and GuardConfig name the methods that the first run writes.
	API, Mount, GuardConfig string

	apiAt       string // where existing code builds the API; empty on the first run
	apiReceiver string // what that code calls the server
	buildLine   string
	// members and methods include those promoted from embedded structs.
	members scope
	methods []declaredMethod
	// isOpaque is true if the type embeds one whose methods are unknown.
	isOpaque bool
}

// reservedReceivers would shadow a parameter or a package in the templates.
var reservedReceivers = strings.Fields(`_ ctx in e basePath guard authenticate group handler
	context echo echov4 echov5 http json nullable os runtime slices url ` + generatedQualifier)

// standardMethods must have the signatures of the standard library's interfaces, or go vet fails.
var standardMethods = strings.Fields(`GobDecode GobEncode MarshalJSON MarshalXML ReadByte ReadRune
	UnmarshalJSON UnmarshalXML UnreadByte UnreadRune WriteByte`)

// chooseServer returns the package's server type, or a new one.
func chooseServer(p *targetPackage) *serverType {
	t, apiAt := findServer(p)
	if t == nil {
		t = p.typeNamed(p.names.claim("Server", "APIServer"))
	}
	p.names[t.name] = true

	s := &serverType{
		Name: t.name, Receiver: "s", ReceiverType: "*" + t.name, IsNew: t.spec == nil,
		apiAt: apiAt, apiReceiver: "s", buildLine: t.buildLine, members: scope{},
	}
	for _, name := range standardMethods {
		s.members[name] = true
	}
	s.addMembers(p, t, scope{})
	for i, m := range t.methods {
		if i > 0 && !m.returnsAPI {
			continue
		}
		s.ReceiverType = m.receiverType
		s.apiReceiver = cmp.Or(m.receiver, s.apiReceiver)
	}
	if !slices.Contains(reservedReceivers, s.apiReceiver) {
		s.Receiver = s.apiReceiver
	}

	if s.isFirstRun() {
		s.API = s.members.claim("API", "GeneratedAPI")
		s.GuardConfig = s.members.claim("GuardConfig", "APIGuardConfig")
		if p.api.config.Router == "http" {
			s.Mount = s.members.claim("Handler", "APIHandler")
		} else {
			s.Mount = s.members.claim("Mount", "MountAPI")
		}
	}
	return s
}

func (s *serverType) isFirstRun() bool { return s.apiAt == "" }

// findServer prefers a type with a method that returns the API, then the type with the most
// handlers, then a plain struct named Server. It also returns where the package builds the API.
func findServer(p *targetPackage) (_ *namedType, apiAt string) {
	candidates := slices.SortedFunc(maps.Values(p.types), func(a, b *namedType) int {
		if more := b.countHandlers() - a.countHandlers(); more != 0 {
			return more
		}
		return strings.Compare(a.name, b.name)
	})
	for _, t := range candidates {
		for _, m := range t.methods {
			if m.returnsAPI {
				return t, m.position
			}
		}
	}
	for _, t := range candidates {
		// A first run needs a type that its test can instantiate.
		isUsable := p.apiLiteralAt != "" || t.isStruct() || !p.names[t.name]
		if t.countHandlers() > 0 && isUsable {
			return t, p.apiLiteralAt
		}
	}
	// New methods could shadow what a struct embeds, such as the Handler field of an http.Server.
	if t := p.types["Server"]; t != nil && t.isStruct() && len(t.embedded) == 0 {
		return t, p.apiLiteralAt
	}
	return nil, ""
}

func (t *namedType) countHandlers() (n int) {
	for _, m := range t.methods {
		if m.input != "" {
			n++
		}
	}
	return n
}

// isStruct reports whether t is a defined, non-generic struct.
func (t *namedType) isStruct() bool {
	if t.spec == nil || t.spec.Assign.IsValid() || t.spec.TypeParams != nil {
		return false
	}
	_, ok := t.spec.Type.(*ast.StructType)
	return ok
}

func (s *serverType) addMembers(p *targetPackage, t *namedType, visited scope) {
	visited[t.name] = true
	maps.Copy(s.members, t.members)
	s.methods = append(s.methods, t.methods...)
	for _, name := range t.embedded {
		embedded := p.typeNamed(name)
		if !embedded.isStruct() {
			s.isOpaque = true
		}
		if !visited[name] {
			s.addMembers(p, embedded, visited)
		}
	}
}

// handlerOf finds the method for an operation by its input type. A method with the operation's
// name counts whatever it returns, because a spec update may have changed the result.
func (s *serverType) handlerOf(op operation) (handler declaredMethod, found bool) {
	results := 1
	if op.Result != "" {
		results = 2
	}
	for _, m := range s.methods {
		if m.input != op.Field+"Input" {
			continue
		}
		if strings.EqualFold(m.name, op.Field) {
			return m, true
		}
		if m.results == results && !found {
			handler, found = m, true
		}
	}
	return handler, found
}

// lacksMethod reports whether the API refers to a method that the server doesn't have, as it does
// after the user deletes a stub to get a fresh one.
func (s *serverType) lacksMethod(w wire) bool {
	return w.typeName == s.Name && !s.members[w.method] && !s.isOpaque
}
