//go:build linux

package attacks

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
)

const (
	viewsPath   = "/v1/namespaces/ns/views"
	schemaField = `"schema":{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":false}]}`
	viewFields  = schemaField + `,"properties":{},"view-version":{"version-id":1,"timestamp-ms":1,"schema-id":0,"summary":{},` +
		`"default-namespace":["ns"],"representations":[{"type":"sql","sql":"select 1","dialect":"spark"}]}`
)

func setProperty(name, value string) string {
	return fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{%q:%q}}]}`, name, value)
}

func (s *server) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// TestStorage checks that both catalogs respond alike to local disk failures and to locations that
// cannot exist on disk.
func TestStorage(t *testing.T) {
	attacks := map[string]attack{}
	for name, send := range map[string]func(*server){
		"stored files": checkStoredFiles, "files to register": checkFilesToRegister, "locations": checkLocations,
		"umask": checkUmask, "probes": checkProbes,
	} {
		attacks[name] = attack{settings: []string{"--idempotency.enabled"}, memory: 100 << 20, cpu: 10 * time.Second, send: send}
	}
	onBothCatalogs(t, attacks)
}

// checkStoredFiles corrupts the current metadata file of a table and of a view. Once the file is
// restored, a commit with the same key succeeds.
func checkStoredFiles(s *server) {
	const javaClient = "Apache Iceberg 1.11.0 (commit 0)"
	outside := s.t.TempDir() + "/file"
	s.createTable("t")
	s.want(200, s.do("POST", viewsPath, `{"name":"v",`+viewFields+`}`))
	for _, path := range []string{tablesPath + "/t", viewsPath + "/v"} {
		for name, c := range map[string]struct {
			replace func(file string) error
			status  int
			message string
		}{
			"missing":     {func(string) error { return nil }, 503, "The metadata file is missing"},
			"no JSON":     {func(file string) error { return os.WriteFile(file, []byte("{"), 0o600) }, 500, "Internal server error"},
			"broken gzip": {func(file string) error { return os.WriteFile(file, []byte{0x1f, 0x8b}, 0o600) }, 500, "decompress"},
			"folder":      {func(file string) error { return os.Mkdir(file, 0o700) }, 500, "not a regular file"},
			"link":        {func(file string) error { return os.Symlink(outside, file) }, 500, "locations that this catalog may use"},
		} {
			file := s.want(200, s.do("GET", path, "")).metadataFile(s)
			s.check(errors.Join(os.Rename(file, outside), c.replace(file)))
			key := uuid.Must(uuid.NewV7()).String()
			commit := func() response {
				return s.do("POST", path, setProperty("p", name), "Idempotency-Key", key, "X-Client-Version", javaClient)
			}
			loadType := map[int]string{500: "InternalServerException", 503: "ServiceUnavailableException"}[c.status]
			commitType := loadType
			// The catalog doesn't expect this error, so the commit's outcome is unknown.
			if name == "no JSON" {
				commitType = "CommitStateUnknownException"
			}
			for _, r := range []response{s.wantType(loadType, s.do("GET", path, "")), s.wantType(commitType, commit())} {
				if s.wantError(c.status, c.message, r); (r.header.Get("Retry-After") != "") != (c.status == 503) {
					s.t.Errorf("%s, %s: Retry-After = %q, want it only on a 503", name, r.request, r.header.Get("Retry-After"))
				}
			}
			if name == "missing" && strings.HasPrefix(path, tablesPath) {
				s.wantError(404, `"NotFoundException"`, s.do("GET", path, "", "X-Client-Version", javaClient))
			}
			s.check(errors.Join(os.RemoveAll(file), os.Rename(outside, file)))
			s.want(200, commit())
		}
	}
	// A panic would produce the same response as the "no JSON" case.
	if strings.Contains(s.process.Log.String(), " stack=") {
		s.t.Error("the server recovered from a panic")
	}
}

func checkFilesToRegister(s *server) {
	dir := s.createTable("t").tableDir(s)
	writeFile(s.t, dir+"/text", "{")
	s.check(syscall.Mkfifo(dir+"/pipe", 0o600))
	for _, path := range []string{registerPath, registerPath + "-view"} {
		s.wantError(404, "Failed to open input stream", s.do("POST", path, registration(dir+"/none")))
		s.wantError(404, "Failed to open input stream", s.do("POST", path, registration(dir+"/text/below")))
		s.wantError(400, "invalid JSON", s.do("POST", path, registration(dir+"/text")))
		s.wantError(400, "not a regular file", s.do("POST", path, registration(dir+"/pipe")))
		s.wantError(400, "not a regular file", s.do("POST", path, registration(dir+"/metadata")))
	}
}

// checkLocations sends every kind of request that contains a location, using locations that can
// never hold a file.
func checkLocations(s *server) {
	table := s.createTable("t")
	root, outside := filepath.Dir(table.tableDir(s)), s.t.TempDir()
	relative, err := filepath.Rel(root, outside)
	s.check(errors.Join(err, os.Link(table.metadataFile(s), outside+"/m.json"), os.WriteFile(root+"/file", nil, 0o600),
		os.Symlink(outside, root+"/absolute"), os.Symlink(relative, root+"/relative"), os.Symlink("loop", root+"/loop")))
	for _, name := range []string{"absolute", "relative", "loop", strings.Repeat("x", 300), "file", "file/below"} {
		location := root + "/" + name
		at := fmt.Sprintf(`{"name":"new","location":%q,`, location)
		requests := [][2]string{
			{tablesPath, at + schemaField + `}`},
			{tablesPath, at + schemaField + `,"stage-create":true}`},
			{viewsPath, at + viewFields + `}`},
			{tablesPath + "/t", fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-location","location":%q}]}`, location)},
			{tablesPath + "/t", setProperty("write.metadata.path", location)},
		}
		// Under "file", the file to register would just be missing.
		if !strings.HasPrefix(name, "file") {
			requests = append(requests, [2]string{registerPath, registration(location + "/m.json")})
		}
		for _, request := range requests {
			if r := s.do("POST", request[0], request[1]); r.status != 400 || !strings.Contains(r.body, name) {
				s.t.Errorf("%.200s: got %d %.400s; want 400", request[1], r.status, r.body)
			}
		}
	}
	if found, err := os.ReadDir(outside); err != nil || len(found) != 1 {
		s.t.Errorf("the outside directory contains %v, %v, want only its original file", found, err)
	}
}

// checkUmask checks that an engine in the server's group can reach and write to a table's
// directories. The server runs with umask 002.
func checkUmask(s *server) {
	dir := s.createTable("t").tableDir(s)
	for _, name := range []string{dir, dir + "/metadata"} {
		if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o775 {
			s.t.Errorf("Stat(%q) = %v, %v, want mode 775", name, info, err)
		}
	}
	// Only cmd/server creates a data directory.
	if data, _, ok := strings.Cut(dir, "/warehouse/"); ok {
		for name, mode := range map[string]os.FileMode{data: 0o711, data + "/catalog.db": 0o600, data + "/catalog.db-wal": 0o600} {
			if info, err := os.Stat(name); err != nil || info.Mode().Perm() != mode {
				s.t.Errorf("Stat(%q) = %v, %v, want mode %o", name, info, err, mode)
			}
		}
	}
}

// TestMissingLocations starts both catalogs with a directory that is missing, and with one that they cannot create.
func TestMissingLocations(t *testing.T) {
	root := t.TempDir()
	writeFile(t, root+"/file", "")
	dirs := []string{root + "/missing/folder", root + "/file/folder"}
	onBothCatalogs(t, map[string]attack{"create": {locations: dirs, memory: 100 << 20, cpu: 10 * time.Second, send: func(s *server) {
		for i, status := range []int{200, 400} {
			s.want(404, s.do("POST", registerPath, registration(dirs[i]+"/none.metadata.json")))
			s.want(status, s.do("POST", tablesPath, fmt.Sprintf(`{"name":"t%d","location":%q,%s}`, i, dirs[i]+"/t", schemaField)))
		}
	}}})
}

func checkProbes(s *server) {
	s.want(200, s.do("GET", "/healthz", ""))
	s.want(200, s.do("GET", "/readyz", ""))
}
