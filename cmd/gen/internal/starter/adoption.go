package starter

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
)

// adoption is the template data for the instructions that show how to add onceberg to an existing
// server.
type adoption struct {
	// Router is echo, echo5, http, gin, fiber2 or fiber3.
	Router string
	// HasOtherSQLite is true if the application already registers a driver named "sqlite".
	// Importing sqlguard would register that name again, which panics.
	HasOtherSQLite bool
	// Generated is nil if the server needs no generated package.
	Generated *values
	// Database is the application's database if keys are stored there. If it is zero, keys go into
	// a separate SQLite file.
	Database database
	// ServesGenerated is true if the user asked for generated handlers, which, unlike the existing
	// ones, can use the guard's transaction.
	ServesGenerated bool
	// IsNonIceberg is true if the generated package implements a non-Iceberg API.
	IsNonIceberg bool
}

func newAdoption(router string, db database, servesGenerated bool) *adoption {
	if db.Dialect == sqliteDialect && !servesGenerated {
		// SQLite allows only one writer, so without a shared transaction the guard's writes would
		// just block the application's.
		db = database{}
	}
	return &adoption{Router: router, Database: db, ServesGenerated: servesGenerated}
}

// useDriver adapts the instructions to the application's own driver. name is a result of
// conflictingDriver.
func (a *adoption) useDriver(name string) {
	switch name {
	case "sqlite":
		a.HasOtherSQLite = true
	case "pgx", "pg":
		a.Database = database{Library: "sql", Dialect: pgDialect}
	case "mysql":
		a.Database = database{Library: "sql", Dialect: mysqlDialect}
	}
}

// Mounts reports whether the instructions serve the generated package on Echo, where Mount takes
// the place of Protect.
func (a *adoption) Mounts() bool { return a.ServesGenerated && a.Echo() != "" }

// Echo returns the name of the Echo adapter package, or "" for other routers.
func (a *adoption) Echo() string {
	return map[string]string{"echo": "echov4", "echo5": "echov5"}[a.Router]
}

// Fiber returns Fiber's major version, or "" for other routers.
func (a *adoption) Fiber() string { return map[string]string{"fiber2": "v2", "fiber3": "v3"}[a.Router] }

// Imports returns the packages that the printed code imports.
func (a *adoption) Imports() []string {
	if a.Generated != nil {
		return append(a.libraryImports(), a.Generated.GeneratedPath)
	}
	return a.libraryImports()
}

// libraryImports is like Imports without the generated package.
func (a *adoption) libraryImports() []string {
	imports := a.guardImports()
	if a.ServesGenerated {
		imports = append(imports, a.joinImports()...)
	}
	if a.Echo() != "" {
		imports = append(imports, onceberg+"/runtime/"+a.Echo())
	}
	if a.Fiber() != "" {
		imports = append(imports, "github.com/gofiber/fiber/"+a.Fiber()+"/middleware/adaptor")
	}
	if a.Fiber() != "" || a.Router == "gin" {
		imports = append(imports, "net/http")
	}
	if a.IsNonIceberg {
		imports = append(imports, "os")
	}
	return slices.Sorted(slices.Values(append(imports, onceberg+"/runtime")))
}

// guardImports returns the packages needed to create the guard.
func (a *adoption) guardImports() []string {
	const bunguard = onceberg + "/runtime/bunguard"
	const dialects = bunModule + "/dialect/"
	switch a.Database.Library {
	case "bun":
		return []string{bunguard}
	case "pgx":
		return []string{bunguard, bunModule, dialects + pgDialect, "github.com/jackc/pgx/v5/stdlib"}
	case "gorm", "sql":
		return []string{bunguard, bunModule, dialects + a.Database.Dialect}
	}
	if a.HasOtherSQLite {
		return []string{bunguard, bunModule, dialects + sqliteDialect, "database/sql"}
	}
	return []string{onceberg + "/runtime/sqlguard"}
}

// joinImports returns the packages that the application needs to join the guard's transaction.
func (a *adoption) joinImports() []string {
	switch a.Database.Library {
	case "pgx":
		return []string{onceberg + "/store/sqlstore/pgxtx"}
	case "gorm":
		return []string{onceberg + "/store/bunstore", "gorm.io/gorm", a.Database.evidence}
	case "sql":
		return []string{onceberg + "/store/bunstore"}
	}
	return nil
}

// sqlguardDrivers lists the drivers that sqlguard links. Applications can safely import them too.
var sqlguardDrivers = []string{
	"modernc.org/sqlite",
	"github.com/jackc/pgx/v5/stdlib",
	bunModule + "/driver/pgdriver",
	"github.com/go-sql-driver/mysql",
}

// conflictingDriver returns a database/sql driver name that is registered both by one of
// sqlguardDrivers and by another package that the module links, or "". It searches the source
// rather than matching import paths, because drivers have many forks.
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
		if !found || slices.Contains(sqlguardDrivers, importPath) {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		for _, name := range []string{"sqlite", "pgx", "pg", "mysql"} {
			if registersDriver(source, name) {
				return name, nil
			}
		}
	}
	return "", nil
}

// registersDriver reports whether Go source seems to register a driver with this name.
func registersDriver(source []byte, name string) bool {
	quoted := strconv.Quote(name)
	if bytes.Contains(source, []byte("sql.Register("+quoted)) {
		return true
	}

	// The name may be in a constant or a variable.
	return bytes.Contains(source, []byte("sql.Register(")) && bytes.Contains(source, []byte(" = "+quoted))
}
