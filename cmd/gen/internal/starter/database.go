package starter

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// database describes how the application's code uses a database that can also store the keys. It is the zero value if there is none.
type database struct {
	// Library is bun, gorm, pgx, or sql for database/sql.
	Library string
	// Dialect is the name of bun's package for the database. It is empty for the library bun, whose pool has its dialect.
	Dialect string
	// evidence is the import path from which gen concludes this. For GORM it is the package of the driver.
	evidence string
}

const (
	pgDialect     = "pgdialect"
	mysqlDialect  = "mysqldialect"
	sqliteDialect = "sqlitedialect"
)

// databases has the known set-ups, and the first match wins. A library comes before those that it builds on, because code
// with GORM often imports pgx too. SQLite comes last, because beside another database it usually serves development.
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

// findDatabase returns the database of a server's code. If that code has none, it returns the database of the whole module.
func (m *module) findDatabase(server existingCode) database {
	whole, _ := scanCode(m.dir()) // an invalid file outside of the server's folder only hides some imports
	for _, code := range []existingCode{server, whole} {
		imports := m.followImports(code.serverImports)
		for _, known := range databases {
			if imports[known.evidence] {
				return known
			}
		}
	}
	// A new module may require its library before it has code. An indirect requirement belongs to another library.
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

// followImports returns some imports together with the imports of all the application's packages that they lead to.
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
			entries, _ := os.ReadDir(dir) // a package from outside has no folder
			for _, entry := range entries {
				if filepath.Ext(entry.Name()) == ".go" {
					_ = code.addFile(filepath.Join(dir, entry.Name())) // the go command reports an invalid file
				}
			}
		}
	}
	return code.serverImports
}

// localDir returns the folder of a package in the module, in its workspace, or behind a replace line. Otherwise it returns "".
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
