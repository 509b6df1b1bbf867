package stubs

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// namedType is a type that the target package declares or has methods for.
type namedType struct {
	name string
	spec *ast.TypeSpec // nil unless a non-test file declares the type
	// buildLine is the constraint under which the type exists, if any.
	buildLine string
	members   scope    // fields and methods
	embedded  []string // type names; "" stands for a type from another package
	methods   []declaredMethod
}

// declaredMethod is a method in a non-test file.
type declaredMethod struct {
	name, position         string
	receiver, receiverType string
	// input is the generated input type if the parameters are those of a handler, and otherwise "".
	input      string
	results    int
	returnsAPI bool
}

// wire is the place where the package sets a field of the API.
type wire struct {
	position string
	// typeName and method are set if the value is a method on the enclosing method's receiver.
	typeName, method string
}

func (p *targetPackage) typeNamed(name string) *namedType {
	if p.types[name] == nil {
		p.types[name] = &namedType{name: name, members: scope{}}
	}
	return p.types[name]
}

func (p *targetPackage) addDeclarations(f sourceFile) {
	if p.qualifierIn(f) == "." {
		for name := range p.api.types {
			p.names[name] = true
		}
	}
	// Tests and the generator's own files occupy names, but don't implement the server.
	isServerCode := !f.isTest() && !(ast.IsGenerated(f.File) && strings.HasSuffix(f.name, ".gen.go"))

	ast.Inspect(f.File, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for _, name := range n.Names {
				p.names[name.Name] = true
			}
		case *ast.TypeSpec:
			p.names[n.Name.Name] = true
			if isServerCode {
				p.typeNamed(n.Name.Name).declare(n, f.buildLine)
			}
		case *ast.FuncDecl:
			if n.Recv.NumFields() == 0 {
				p.names[n.Name.Name] = true
				break
			}
			t := p.typeNamed(localTypeName(n.Recv.List[0].Type))
			t.members[n.Name.Name] = true
			if isServerCode {
				t.methods = append(t.methods, p.describeMethod(f, n))
			}
		default:
			return true
		}
		if isServerCode {
			p.addWires(f, n)
		}
		return false
	})
}

func (t *namedType) declare(spec *ast.TypeSpec, buildLine string) {
	t.buildLine = buildLine
	if t.spec != nil { // each platform has its own declaration
		t.buildLine = ""
	}
	t.spec = spec

	definition, ok := spec.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, field := range definition.Fields.List {
		for _, name := range field.Names {
			t.members[name.Name] = true
		}
		if len(field.Names) == 0 {
			t.embedded = append(t.embedded, localTypeName(field.Type))
			name, _, _ := strings.Cut(types.ExprString(field.Type), "[")
			t.members[name[strings.LastIndexAny(name, "*.")+1:]] = true
		}
	}
}

func (p *targetPackage) describeMethod(f sourceFile, decl *ast.FuncDecl) declaredMethod {
	m := declaredMethod{
		name:         decl.Name.Name,
		position:     p.position(decl),
		receiverType: types.ExprString(decl.Recv.List[0].Type),
		results:      decl.Type.Results.NumFields(),
	}
	m.receiver, _ = receiverOf(decl)
	if params := decl.Type.Params.List; len(params) == 2 {
		if name := p.generatedName(f, params[1].Type); strings.HasSuffix(name, "Input") {
			m.input = name
		}
	}
	if m.results > 0 {
		m.returnsAPI = p.generatedName(f, decl.Type.Results.List[0].Type) == "API"
	}
	return m
}

// addWires records the API fields that a declaration sets, in a literal or by assignment.
func (p *targetPackage) addWires(f sourceFile, decl ast.Node) {
	nodes := slices.Collect(ast.Preorder(decl))
	isAPI := func(n ast.Node) bool { return p.generatedName(f, n) == "API" }
	if !slices.ContainsFunc(nodes, isAPI) {
		return // its assignments are to other structs
	}
	for _, n := range nodes {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if !isAPI(n.Type) {
				continue
			}
			p.apiLiteralAt = p.position(n)
			for _, element := range n.Elts {
				if pair, ok := element.(*ast.KeyValueExpr); ok {
					p.addWire(decl, types.ExprString(pair.Key), pair.Value)
				}
			}
		case *ast.AssignStmt:
			for i, left := range n.Lhs {
				if field, ok := left.(*ast.SelectorExpr); ok && i < len(n.Rhs) {
					p.addWire(decl, field.Sel.Name, n.Rhs[i])
				}
			}
		}
	}
}

func (p *targetPackage) addWire(decl ast.Node, field string, value ast.Expr) {
	if types.ExprString(value) == "nil" {
		return
	}
	w := wire{position: p.position(value)}
	receiver, typeName := receiverOf(decl)
	if selector, ok := value.(*ast.SelectorExpr); ok && types.ExprString(selector.X) == receiver {
		w.typeName = typeName
		w.method = selector.Sel.Name
	}
	p.wires[field] = w
}

// qualifierIn returns the name by which a file refers to the generated package: "." if it needs no
// qualifier, and "" if it doesn't import the package.
func (p *targetPackage) qualifierIn(f sourceFile) string {
	if p.api.importPath == "" {
		return "."
	}
	for _, spec := range f.Imports {
		if importedPath(spec) == p.api.importPath {
			return importName(spec, p.api.config.Package)
		}
	}
	return ""
}

// generatedName returns the name of the generated type that a node refers to, or "".
func (p *targetPackage) generatedName(f sourceFile, n ast.Node) string {
	var qualifier, name string
	switch n := n.(type) {
	case *ast.Ident:
		qualifier, name = ".", n.Name
	case *ast.SelectorExpr:
		qualifier, name = types.ExprString(n.X), n.Sel.Name
	}
	if p.api.types[name] == nil || qualifier != p.qualifierIn(f) {
		return ""
	}
	return name
}

// receiverOf returns empty strings unless decl is a method with a named receiver.
func receiverOf(decl ast.Node) (name, typeName string) {
	f, ok := decl.(*ast.FuncDecl)
	if !ok || f.Recv.NumFields() == 0 || len(f.Recv.List[0].Names) == 0 {
		return "", ""
	}
	return f.Recv.List[0].Names[0].Name, localTypeName(f.Recv.List[0].Type)
}

// localTypeName returns T for T, *T and T[P], and "" for a type from another package.
func localTypeName(t ast.Expr) string {
	switch t := ast.Unparen(t).(type) {
	case *ast.Ident:
		return t.Name
	case *ast.StarExpr:
		return localTypeName(t.X)
	case *ast.IndexExpr:
		return localTypeName(t.X)
	case *ast.IndexListExpr:
		return localTypeName(t.X)
	}
	return ""
}
