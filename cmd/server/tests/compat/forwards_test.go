//go:build compat

package compat

import (
	"fmt"
	"go/importer"
	gotoken "go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// forwards lists the packages under cmd/server that alias types in the library. apidiff doesn't
// follow an alias into another package, and reports each use as a type change.
var forwards = []string{
	"catalog/metadata", "catalog/metadata/fault", "catalog/metadata/metadatatest", "catalog/metadata/rawjson",
	"catalog/metadata/schemas", "catalog/metadata/tables", "catalog/metadata/views", "tests/interop/report",
}

var typeChangeInForward = regexp.MustCompile(`(?m)^- \.(?:/cmd/server)?/(` + strings.Join(forwards, "|") + `)\.\S+: changed from .*\n`)

// TestForwardedNamesKeepTheirTypes compiles a program that needs each released name of the forwards with its released type.
func TestForwardedNamesKeepTheirTypes(t *testing.T) {
	t.Parallel()
	forEachBaseline(t, func(t *testing.T, baseline release) {
		list := []string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}
		for _, name := range forwards {
			list = append(list, module+"/cmd/server/"+name)
		}
		exportFiles := map[string]string{}
		for line := range strings.Lines(run(t, baseline.source, "go", list...)) {
			path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
			exportFiles[path] = file
		}
		released := importer.ForCompiler(gotoken.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exportFiles[path]) })
		p := &apiUser{imports: map[string]string{}}
		for _, name := range forwards {
			pkg, err := released.Import(module + "/cmd/server/" + name)
			check(t, err)
			for _, name := range pkg.Scope().Names() {
				if gotoken.IsExported(name) {
					p.use(pkg.Scope().Lookup(name))
				}
			}
		}
		head := "package user\n"
		for path, name := range p.imports {
			head += fmt.Sprintf("import %s %q\n", name, path)
		}
		file := filepath.Join(t.TempDir(), "user.go")
		writeFile(t, file, head+regexp.MustCompile(`#rv\d+`).ReplaceAllString(p.code.String(), "_")) // the compiler names some results
		// Since 86d6441, the released types are aliases too, so the program names the internal packages of their targets.
		// Only a file in the module may import these, and the overlay puts it there without a change of the checkout.
		inModule, overlay := filepath.Join(current.source, "user.go"), filepath.Join(t.TempDir(), "overlay.json")
		writeFile(t, overlay, fmt.Sprintf(`{"Replace": {%q: %q}}`, inModule, file))
		run(t, current.source, "go", "build", "-overlay", overlay, inModule)
	})
}

// apiUser generates Go code that uses a package's exported names.
type apiUser struct {
	imports map[string]string
	code    strings.Builder
}

func (p *apiUser) qualify(pkg *types.Package) string {
	if p.imports[pkg.Path()] == "" {
		p.imports[pkg.Path()] = fmt.Sprint(pkg.Name(), len(p.imports))
	}
	return p.imports[pkg.Path()]
}

func (p *apiUser) use(object types.Object) {
	name, parameters := p.qualify(object.Pkg())+"."+object.Name(), ""
	if generic, ok := object.Type().(interface{ TypeParams() *types.TypeParamList }); ok && generic.TypeParams().Len() > 0 {
		name, parameters = name+"[", "["
		for parameter := range generic.TypeParams().TypeParams() {
			name += parameter.String() + ","
			parameters += parameter.String() + " " + types.TypeString(parameter.Constraint(), p.qualify) + ","
		}
		name, parameters = name+"]", parameters+"]"
	}
	fmt.Fprintf(&p.code, "func _%s() {\n", parameters)
	switch object := object.(type) {
	case *types.Const:
		fmt.Fprintf(&p.code, "_ = map[bool]int{false: 0, %s == %s: 0}\n", name, object.Val().ExactString()) // keys must differ
	case *types.TypeName:
		p.useType(name, object.Type())
	default:
		p.require(name, object.Type())
	}
	p.code.WriteString("}\n")
}

func (p *apiUser) useType(name string, t types.Type) {
	fmt.Fprintf(&p.code, "var v %s\n_ = v\n", name)
	if types.Comparable(t) {
		p.code.WriteString("_ = v == v\n")
	}
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if method.Obj().Exported() && strings.HasPrefix(method.Obj().Pkg().Path(), module) {
			p.require("v."+method.Obj().Name(), method.Type())
		}
	}
	structure, ok := t.Underlying().(*types.Struct)
	if !ok {
		fmt.Fprintf(&p.code, "_ = (*%s)(&v)\n", types.TypeString(t.Underlying(), p.qualify))
		return
	}
	for field := range structure.Fields() {
		if field.Exported() {
			p.require("&v."+field.Name(), types.NewPointer(field.Type()))
		}
	}
}

// require writes a statement that compiles only if expression has type t.
func (p *apiUser) require(expression string, t types.Type) {
	if f, ok := t.(*types.Signature); ok { // a variable's type cannot have type parameters
		t = types.NewSignatureType(nil, nil, nil, f.Params(), f.Results(), f.Variadic())
	}
	fmt.Fprintf(&p.code, "var _ %s = %s\n", types.TypeString(t, p.qualify), expression)
}
