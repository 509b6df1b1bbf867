package starter

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// database describes how the application connects to a database that could also store the keys. The
// zero value means that there is none.
type database struct {
	// Library is bun, gorm, pgx, or sql for database/sql.
	Library string
	// Dialect names bun's dialect package. If Library is bun, it is set only for MySQL, which gets
	// advice of its own; a bun.DB already knows its dialect.
	Dialect string
	// evidence is the import path that identifies this setup. For GORM, it is the driver package.
	evidence string
}

const (
	pgDialect     = "pgdialect"
	mysqlDialect  = "mysqldialect"
	sqliteDialect = "sqlitedialect"
)

// databases lists the known setups; the first match wins. Libraries precede those they build on,
// because code that uses GORM often imports pgx too. SQLite comes last, because alongside another
// database it is usually just for development.
var databases = []database{
	{"bun", "", bunModule},
	{"gorm", pgDialect, "gorm.io/driver/postgres"},
	{"gorm", mysqlDialect, "gorm.io/driver/mysql"},
	{"pgx", pgDialect, "github.com/jackc/pgx/v5/pgxpool"},
	{"sql", pgDialect, "github.com/jackc/pgx/v5/stdlib"},
	{"sql", pgDialect, "github.com/jackc/pgx/v4/stdlib"},
	{"sql", pgDialect, "github.com/lib/pq"},
	{"sql", pgDialect, bunModule + "/driver/pgdriver"},
	{"sql", mysqlDialect, "github.com/go-sql-driver/mysql"},
	{"gorm", sqliteDialect, "gorm.io/driver/sqlite"},
	{"gorm", sqliteDialect, "github.com/glebarez/sqlite"},
	{"sql", sqliteDialect, "modernc.org/sqlite"},
	{"sql", sqliteDialect, "github.com/mattn/go-sqlite3"},
	{"sql", sqliteDialect, "github.com/glebarez/go-sqlite"},
}

// findDatabase detects the database that the server's code uses, falling back to the rest of the
// module.
func (m *module) findDatabase(server existingCode) database {
	// An invalid file outside the server's directory only hides some imports.
	whole, _ := scanCode(m.dir())
	for _, code := range []existingCode{server, whole} {
		imports := m.followImports(code.serverImports)
		for _, known := range databases {
			if !imports[known.evidence] {
				continue
			}
			if known.Library == "bun" && imports[bunModule+"/dialect/"+mysqlDialect] {
				known.Dialect = mysqlDialect
			}
			return known
		}
	}
	// A new module may require a library before any code imports it. Indirect requirements belong
	// to other libraries.
	for _, known := range databases {
		for _, r := range m.Require {
			isUnused := !r.Indirect && !whole.importsBelow(r.Mod.Path)
			if isUnused && isBelow(known.evidence, r.Mod.Path) {
				return known
			}
		}
	}
	return database{}
}

// followImports returns start plus everything it imports transitively through the application's own
// packages.
func (m *module) followImports(start map[string]bool) map[string]bool {
	code := newExistingCode()
	maps.Copy(code.serverImports, start)
	visited := map[string]bool{}
	for len(visited) < len(code.serverImports) {
		for _, path := range slices.Collect(maps.Keys(code.serverImports)) {
			if visited[path] {
				continue
			}
			visited[path] = true
			dir := m.localDir(path)
			entries, _ := os.ReadDir(dir) // external packages have no local directory
			for _, entry := range entries {
				if filepath.Ext(entry.Name()) == ".go" {
					// The go command will report an invalid file.
					_ = code.addFile(filepath.Join(dir, entry.Name()))
				}
			}
		}
	}
	return code.serverImports
}

// localDir returns the directory of a package that is in the module, in its workspace, or the
// target of a replace directive. It returns "" for any other package.
func (m *module) localDir(importPath string) (dir string) {
	if isBelow(importPath, onceberg) {
		return ""
	}
	lines := append(replaceDirectives(m.dir(), m.Replace), replaceWithDir(m.path(), "", m.dir()))
	if m.workspace != nil {
		lines = m.workspace.equivalentReplaces()
	}
	longest := ""
	for _, r := range lines {
		hasPackage := r.target.Version == "" && isBelow(importPath, r.old.Path)
		if hasPackage && len(r.old.Path) > len(longest) {
			longest = r.old.Path
			dir = filepath.Join(r.target.Path, strings.TrimPrefix(importPath, longest))
		}
	}
	return dir
}
