package earlier

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// declarations indexes the top-level declarations of a generated package.
type declarations struct {
	names     map[string]bool
	types     map[string]*ast.TypeSpec
	constants map[string][]constant      // by type name
	methods   map[string][]*ast.FuncDecl // by type name, in source order
	funcs     map[string]*ast.Ident      // the struct of functions that implements each visitor
	bodies    map[string]ast.Expr        // response types that API doesn't mention; see addFunction
}

// constant is a value of an enum.
type constant struct{ name, literal string }

// readDeclarations parses generated files.
func readDeclarations(files [][]byte) (*declarations, error) {
	d := &declarations{
		names:     map[string]bool{},
		types:     map[string]*ast.TypeSpec{},
		constants: map[string][]constant{},
		methods:   map[string][]*ast.FuncDecl{},
		funcs:     map[string]*ast.Ident{},
		bodies:    map[string]ast.Expr{},
	}
	for _, text := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("the generated code is not valid Go: %w", err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				d.names[n.Name.Name] = true
				d.types[n.Name.Name] = n
			case *ast.ValueSpec:
				d.addValue(n)
			case *ast.FuncDecl:
				d.addFunction(n)
			default:
				return true
			}
			return false
		})
	}
	return d, nil
}

func (d *declarations) addValue(spec *ast.ValueSpec) {
	name := spec.Names[0].Name
	d.names[name] = true
	if spec.Type == nil || len(spec.Values) == 0 {
		return
	}
	typeName := nameOf(spec.Type)
	composite, isVariable := spec.Values[0].(*ast.CompositeLit)
	if !isVariable {
		d.constants[typeName] = append(d.constants[typeName], constant{name, types.ExprString(spec.Values[0])})
	} else if funcs, ok := composite.Type.(*ast.Ident); ok { // var _ Visitor = Funcs{}
		d.funcs[typeName] = funcs
	}
}

// addFunction records a function or method. Some types appear nowhere else: error bodies are only
// named by their constructors, and the results of an operation that returns any only by its
// handler.
func (d *declarations) addFunction(f *ast.FuncDecl) {
	if f.Recv == nil {
		d.names[f.Name.Name] = true
		d.bodies[f.Name.Name] = f.Type
		return
	}
	receiver := nameOf(valueType(f.Recv.List[0].Type))
	d.methods[receiver] = append(d.methods[receiver], f)
	if receiver == "API" {
		d.addSuccesses(f)
	}
}

// addSuccesses records the body type of each codec.Success literal in a handler, such as {Status:
// 200, MediaType: "…", Body: (*T)(nil)}.
func (d *declarations) addSuccesses(handler *ast.FuncDecl) {
	var status, mediaType string
	ast.Inspect(handler.Body, func(n ast.Node) bool {
		field, ok := n.(*ast.KeyValueExpr)
		if !ok {
			return true
		}
		switch nameOf(field.Key) {
		case "Status":
			status = types.ExprString(field.Value)
		case "MediaType":
			mediaType = types.ExprString(field.Value)
		case "Body":
			if conversion, ok := field.Value.(*ast.CallExpr); ok && status != "" {
				d.bodies[handler.Name.Name+" "+status+" "+mediaType] = ast.Unparen(conversion.Fun)
			}
		}
		return false
	})
}

// resolve follows type aliases. It returns the last name in the chain, which owns the methods and
// constants, and that name's definition.
func (d *declarations) resolve(t ast.Expr) (name string, declared ast.Expr) {
	for d.types[nameOf(t)] != nil {
		name = nameOf(t)
		t = valueType(d.types[name].Type)
		if !d.types[name].Assign.IsValid() {
			break
		}
	}
	return name, t
}

// variants returns the AsX method for each variant of a union, or nil for other types.
func (d *declarations) variants(typeName string) []*ast.FuncDecl {
	if d.types[typeName] == nil || fieldType(d.types[typeName].Type, "union") == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.methods[typeName]), func(f *ast.FuncDecl) bool { return !strings.HasPrefix(f.Name.Name, "As") })
}

// method returns a method of a type, or nil.
func (d *declarations) method(typeName, name string) *ast.FuncDecl {
	for _, f := range d.methods[typeName] {
		if f.Name.Name == name {
			return f
		}
	}
	return nil
}

// nameOf returns the name of t if it is a plain identifier, or "".
func nameOf(t ast.Expr) string {
	if name, ok := t.(*ast.Ident); ok {
		return name.Name
	}
	return ""
}

func isRawJSON(t ast.Expr) bool { return types.ExprString(t) == "json.RawMessage" }

// valueType strips any pointer or nullable.Nullable from t.
func valueType(t ast.Expr) ast.Expr {
	switch t := t.(type) {
	case *ast.StarExpr:
		return valueType(t.X)
	case *ast.IndexExpr:
		if types.ExprString(t.X) == "nullable.Nullable" {
			return valueType(t.Index)
		}
	}
	return t
}

// fieldType returns the type of the named field, or nil if t is not a struct with that field.
func fieldType(t ast.Expr, name string) ast.Expr {
	structure, ok := t.(*ast.StructType)
	if !ok {
		return nil
	}
	for _, field := range structure.Fields.List {
		if field.Names[0].Name == name {
			return field.Type
		}
	}
	return nil
}

func resultType(f *ast.FuncDecl) ast.Expr { return f.Type.Results.List[0].Type }
