package starter

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"
)

// adoption describes the lines that a team adds to an existing server.
type adoption struct {
	// Router is echo, echo5, http, gin, fiber2 or fiber3.
	Router string
	// Driver is the name of the team's database driver if sqlguard would register it again, which panics.
	Driver string
	// Generated is nil if the server needs no generated package.
	Generated *values
	// HasBun is true if the team uses bun, so that the keys can be in its database.
	HasBun bool
	// ServesGenerated is true if the team has asked for generated handlers. Unlike its existing handlers, these
	// can use the guard's transaction.
	ServesGenerated bool
}

// Mounts reports whether the lines serve the generated package on Echo. Mount then does the work of Protect.
func (a *adoption) Mounts() bool { return a.ServesGenerated && a.Echo() != "" }

// requiresDirectly reports whether the team's own code uses a module, according to go.mod.
func (m *module) requiresDirectly(path string) bool {
	return slices.ContainsFunc(m.Require, func(r *modfile.Require) bool { return r.Mod.Path == path && !r.Indirect })
}

// Echo returns the package of the adapter for Echo. It is empty for other routers.
func (a *adoption) Echo() string {
	return map[string]string{"echo": "echov4", "echo5": "echov5"}[a.Router]
}

// Fiber returns the major version of Fiber. It is empty for other routers.
func (a *adoption) Fiber() string { return map[string]string{"fiber2": "v2", "fiber3": "v3"}[a.Router] }

// Dialect returns bun's package for the team's driver.
func (a *adoption) Dialect() string {
	return map[string]string{"sqlite": "sqlitedialect", "pgx": "pgdialect", "pg": "pgdialect", "mysql": "mysqldialect"}[a.Driver]
}

// Imports returns the packages that the lines need.
func (a *adoption) Imports() []string {
	if a.Generated != nil {
		return append(a.libraryImports(), a.Generated.GeneratedPath)
	}
	return a.libraryImports()
}

// libraryImports is like Imports without the generated package. a may be nil.
func (a *adoption) libraryImports() (imports []string) {
	if a == nil {
		return nil
	}
	switch {
	case a.HasBun:
		imports = append(imports, onceberg+"/runtime/bunguard")
	case a.Driver == "":
		imports = append(imports, onceberg+"/runtime/sqlguard")
	case a.Driver == "sqlite":
		imports = append(imports, "database/sql")
		fallthrough
	default:
		imports = append(imports, bunModule, bunModule+"/dialect/"+a.Dialect(), onceberg+"/runtime/bunguard")
	}
	if a.Echo() != "" {
		imports = append(imports, onceberg+"/runtime/"+a.Echo())
	}
	if a.Fiber() != "" {
		imports = append(imports, "github.com/gofiber/fiber/"+a.Fiber()+"/middleware/adaptor")
	}
	return slices.Sorted(slices.Values(append(imports, onceberg+"/runtime")))
}

// ownDrivers has the packages that sqlguard links. A program may import them too.
var ownDrivers = []string{"modernc.org/sqlite", "github.com/jackc/pgx/v5/stdlib", bunModule + "/driver/pgdriver", "github.com/go-sql-driver/mysql"}

// conflictingDriver returns a name that one of ownDrivers registers with database/sql, if the module
// links another package that registers it too. It looks at the source, because drivers have many forks.
func (m *module) conflictingDriver(ctx context.Context) (string, error) {
	const format = `{{range .Imports}}{{if eq . "database/sql"}}` +
		`{{range $.GoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}` +
		`{{range $.CgoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`
	listed, err := m.runGo(ctx, "list", "-mod=mod", "-e", "-deps", "-f", format, "./...")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(listed) {
		importPath, file, found := strings.Cut(strings.TrimSpace(line), " ")
		if !found || slices.Contains(ownDrivers, importPath) {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		for _, name := range []string{"sqlite", "pgx", "pg", "mysql"} {
			quoted := strconv.Quote(name)
			if bytes.Contains(source, []byte("sql.Register("+quoted)) ||
				bytes.Contains(source, []byte("sql.Register(")) && bytes.Contains(source, []byte(" = "+quoted)) {
				return name, nil
			}
		}
	}
	return "", nil
}
