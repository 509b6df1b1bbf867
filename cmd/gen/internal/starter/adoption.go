package starter

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
)

// adoption describes the lines that the user adds to an existing server.
type adoption struct {
	// Router is echo, echo5, http, gin, fiber2 or fiber3.
	Router string
	// HasOtherSQLite is true if the application has its own driver with the name "sqlite".
	// sqlguard would register that name again, which panics.
	HasOtherSQLite bool
	// Generated is nil if the server needs no generated package.
	Generated *values
	// Database is the application's database if the keys are stored there. Otherwise they get a SQLite file of their own.
	Database database
	// ServesGenerated is true if the user has asked for generated handlers. Unlike the existing handlers, these
	// can use the guard's transaction.
	ServesGenerated bool
	// IsOtherAPI is true if the generated package implements an API other than Iceberg's.
	IsOtherAPI bool
}

// newAdoption returns the lines for a server with a database.
func newAdoption(router string, db database, servesGenerated bool) *adoption {
	if db.Dialect == sqliteDialect && !servesGenerated {
		// SQLite has one writer. Without a shared transaction, the guard's writes would only block those of the application.
		db = database{}
	}
	return &adoption{Router: router, Database: db, ServesGenerated: servesGenerated}
}

// useDriver changes the lines so that they use the application's driver with a name from conflictingDriver.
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

// Mounts reports whether the lines serve the generated package on Echo. Mount then does the work of Protect.
func (a *adoption) Mounts() bool { return a.ServesGenerated && a.Echo() != "" }

// Echo returns the package of the adapter for Echo. It is empty for other routers.
func (a *adoption) Echo() string {
	return map[string]string{"echo": "echov4", "echo5": "echov5"}[a.Router]
}

// Fiber returns the major version of Fiber. It is empty for other routers.
func (a *adoption) Fiber() string { return map[string]string{"fiber2": "v2", "fiber3": "v3"}[a.Router] }

// Imports returns the packages that the lines need.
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
	return slices.Sorted(slices.Values(append(imports, onceberg+"/runtime")))
}

// guardImports returns the packages of the lines that create the guard.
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

// joinImports returns the packages of the lines with which the application's code joins the guard's transaction.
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

// sqlguardDrivers has the packages that sqlguard links. A program may import them too.
var sqlguardDrivers = []string{
	"modernc.org/sqlite",
	"github.com/jackc/pgx/v5/stdlib",
	bunModule + "/driver/pgdriver",
	"github.com/go-sql-driver/mysql",
}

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
