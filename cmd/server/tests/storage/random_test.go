//go:build interop

package storage

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/generated"
)

var (
	seed  = flag.Uint64("seed", 1, "seed of the random changes")
	steps = flag.Int("steps", 400, "number of random changes")
)

// teams lists the principals that have full access to the namespace of the same name, and to
// nothing else.
var teams = []string{"red", "green", "blue"}

// modelTable is the test's model of a table.
type modelTable struct {
	team, name string
	// stagedBy is the principal that staged the table, until a commit creates it.
	stagedBy         string
	isLive, isPurged bool
	last             response
	// dirs and metadataFiles include every one that the table has ever had.
	dirs, metadataFiles []string
}

func (m *modelTable) path() string { return "/v1/namespaces/" + m.team + "/tables/" + m.name }

func (m *modelTable) dataPath() string { return m.last.Metadata.Properties["write.data.path"] }

type modelFile struct {
	location string
	owner    *modelTable // nil for a file written outside the catalog
}

// randomRun makes random changes and tracks the owner of each file.
type randomRun struct {
	*lake
	server server
	random *rand.Rand
	tables []*modelTable
	files  []*modelFile
	// probes caches MinIO's verdicts by session, method and file.
	probes map[[3]string]bool
	counts map[string]int
	// earlier holds all credentials issued to each team. They stay valid for the whole test.
	earlier map[string][]generated.StorageCredential
	// given lists the directories of tables that the administrator moved to another team. Earlier
	// credentials still reach them.
	given []string
}

// Whatever changes any principal makes, new credentials never reach a file without permission on
// its table, and each team can read all of its tables' files. Earlier credentials never reach a
// file that another team writes later.
func testRandomChanges(t *testing.T, l *lake) {
	r := &randomRun{lake: l, server: l.start(vendingFlag), random: rand.New(rand.NewPCG(*seed, 0)), probes: map[[3]string]bool{}, counts: map[string]int{}}
	r.earlier = map[string][]generated.StorageCredential{}
	for _, team := range teams {
		r.server.must(200, "POST", "/v1/namespaces", `{"namespace":["`+team+`"]}`)
	}
	for _, dir := range []string{"/0/a", "/1"} {
		r.files = append(r.files, &modelFile{location: l.warehouse + dir + "/foreign"})
		l.put(l.warehouse+dir+"/foreign", []byte("rows"))
	}
	changes := []func(){r.create, r.create, r.commitStaged, r.move, r.move, r.rename, r.drop, r.register, r.purge}
	for step := 0; step < *steps && !t.Failed(); step++ {
		pick(r, changes)()
		if step%20 == 10 {
			r.createInParallel()
		}
		for _, m := range r.tables {
			if m.isLive && (step%10 == 9 || r.random.IntN(8) == 0) {
				r.checkLoads(m)
			}
		}
	}
	t.Logf("seed %d: %v; %d files, %d probes", *seed, r.counts, len(r.files), len(r.probes))
	for _, kind := range []string{"create", "stage", "move", "data path", "rename", "register", "parallel", "after purge"} {
		if r.counts[kind] == 0 || r.counts[kind+" refused"] == 0 && kind != "rename" {
			t.Errorf("%s was not both allowed and rejected", kind)
		}
	}
	if r.counts["shared data path"] == 0 || r.counts["earlier credentials work"] == 0 {
		t.Error("no data path was shared, or no earlier credential reached one of its own team's files")
	}
}

func pick[T any](r *randomRun, values []T) T { return values[r.random.IntN(len(values))] }

// pickTable returns a random table that satisfies wanted, or nil.
func (r *randomRun) pickTable(wanted func(*modelTable) bool) *modelTable {
	candidates := slices.DeleteFunc(slices.Clone(r.tables), func(m *modelTable) bool { return !wanted(m) })
	if len(candidates) == 0 {
		return nil
	}
	return pick(r, candidates)
}

func isLive(m *modelTable) bool { return m.isLive }

// pickDir returns a directory that often overlaps with others. The set of candidates grows as the
// test runs.
func (r *randomRun) pickDir() string {
	if len(r.tables) > 0 && r.random.IntN(4) == 0 {
		return pick(r, r.tables).last.Metadata.Location + pick(r, []string{"", "", "/data"})
	}
	if m := r.pickTable(func(m *modelTable) bool { return m.dataPath() != "" }); m != nil && r.random.IntN(8) == 0 {
		return m.dataPath()
	}
	dir := fmt.Sprint(r.warehouse, pick(r, []string{"", "", "", "/red", "/blue"}), "/", r.random.IntN(3+len(r.files)/3))
	return dir + pick(r, []string{"", "/a", "/a/b", "/b"})
}

func (r *randomRun) pickPrincipal(team string) string {
	return pick(r, []string{team, team, team, "admin"})
}
func (r *randomRun) pickName() string { return fmt.Sprint("t", r.random.IntN(5)) }

// send sends a mutation, which the catalog may reject but must not fail on.
func (r *randomRun) send(kind, who, method, path, body string) (_ response, ok bool) {
	return r.judge(kind, who, method, path, body, r.server.do(method, path, body, "Authorization: Bearer "+who, delegation))
}

func (r *randomRun) judge(kind, who, method, path, body string, got response) (_ response, ok bool) {
	if testing.Verbose() {
		r.t.Logf("%s: %s %s %.150s: %d", who, method, path, body, got.status)
	}
	switch got.status {
	case 200, 204:
		r.counts[kind]++
		return got, true
	case 400, 403:
		r.counts[kind+" refused"]++
	case 409:
	default:
		r.t.Fatalf("%s: %s %s returned unexpected response %d %s", who, method, path, got.status, got.text)
	}
	return got, false
}

func (r *randomRun) create() {
	m := &modelTable{team: pick(r, teams), name: r.pickName(), isLive: r.random.IntN(3) > 0}
	who, kind := r.pickPrincipal(m.team), "create"
	var fields []string
	if r.random.IntN(4) > 0 {
		fields = append(fields, at(r.pickDir()))
	}
	if r.random.IntN(4) == 0 {
		fields = append(fields, fmt.Sprintf(`"properties":{"write.data.path":%q}`, r.pickDir()))
	}
	if !m.isLive {
		m.stagedBy, kind, fields = who, "stage", append(fields, `"stage-create":true`)
	}
	if got, ok := r.send(kind, who, "POST", "/v1/namespaces/"+m.team+"/tables", newTable(m.name, fields...)); ok {
		r.tables = append(r.tables, m)
		r.changed(m, who, got)
	}
}

// createInParallel concurrently creates tables that share a data path, as dbt's threads do. All
// must get the same status.
func (r *randomRun) createInParallel() {
	team, dir := pick(r, teams), r.pickDir()
	path, first := "/v1/namespaces/"+team+"/tables", len(r.tables)
	var bodies [4]string
	var responses [len(bodies)]response
	var requests sync.WaitGroup
	for i := range bodies {
		bodies[i] = newTable(fmt.Sprint("p", first+i), fmt.Sprintf(`"properties":{"write.data.path":%q}`, dir))
		requests.Go(func() { responses[i] = r.server.do("POST", path, bodies[i], "Authorization: Bearer "+team, delegation) })
	}
	requests.Wait()
	for i, got := range responses {
		if got.status != responses[0].status {
			r.t.Errorf("parallel creates returned %d %s and %d %s, want the same status",
				responses[0].status, responses[0].text, got.status, got.text)
		}
		if _, ok := r.judge("parallel", team, "POST", path, bodies[i], got); ok {
			m := &modelTable{team: team, name: fmt.Sprint("p", first+i), isLive: true}
			r.tables = append(r.tables, m)
			r.changed(m, team, got)
		}
	}
}

// purge purges a table, and then has a random team request its location.
func (r *randomRun) purge() {
	m := r.pickTable(isLive)
	if m == nil {
		return
	}
	r.server.must(204, "DELETE", m.path()+"?purgeRequested=true", "", "Authorization: Bearer "+m.team)
	m.isLive, m.isPurged = false, true
	// No manifest lists this test's files, so delete them as a purge would: only inside the
	// location, and before the next step.
	location, useless := m.last.Metadata.Location, m.metadataFiles
	r.files = slices.DeleteFunc(r.files, func(f *modelFile) bool {
		if f.owner != m || !strings.HasPrefix(f.location, location+"/") {
			return false
		}
		useless = append(useless, f.location)
		return true
	})
	for _, file := range useless {
		bucket, key := testminio.Split(file)
		_, err := r.minio.Client.DeleteObject(r.t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
		check(r.t, err)
	}
	next := &modelTable{team: pick(r, teams), name: r.pickName(), isLive: true}
	who := r.pickPrincipal(next.team)
	if got, ok := r.send("after purge", who, "POST", "/v1/namespaces/"+next.team+"/tables", newTable(next.name, at(location))); ok {
		r.tables = append(r.tables, next)
		r.changed(next, who, got)
	}
}

func (r *randomRun) commitStaged() {
	m := r.pickTable(func(m *modelTable) bool { return m.stagedBy != "" })
	if m == nil {
		return
	}
	properties, _ := json.Marshal(m.last.Metadata.Properties)
	body := fmt.Sprintf(`{"requirements":[{"type":"assert-create"}],"updates":[`+
		`{"action":"add-schema","schema":{"type":"struct","fields":[]}},{"action":"set-current-schema","schema-id":-1},`+
		`{"action":"add-spec","spec":{"spec-id":0,"fields":[]}},{"action":"set-default-spec","spec-id":-1},`+
		`{"action":"add-sort-order","sort-order":{"order-id":0,"fields":[]}},{"action":"set-default-sort-order","sort-order-id":-1},`+
		`{"action":"set-location",%s},{"action":"set-properties","updates":%s}]}`, at(m.last.Metadata.Location), properties)
	if got, ok := r.send("commit", m.stagedBy, "POST", m.path(), body); ok {
		who := m.stagedBy
		m.stagedBy, m.isLive = "", true
		r.changed(m, who, got)
	}
}

func (r *randomRun) move() {
	m := r.pickTable(isLive)
	if m == nil {
		return
	}
	who, kind, update := r.pickPrincipal(m.team), "move", `{"action":"set-location",`+at(r.pickDir())+`}`
	if r.random.IntN(2) == 0 {
		kind, update = "data path", fmt.Sprintf(`{"action":"set-properties","updates":{"write.data.path":%q}}`, r.pickDir())
	}
	if got, ok := r.send(kind, who, "POST", m.path(), `{"requirements":[],"updates":[`+update+`]}`); ok {
		r.changed(m, who, got)
	}
}

func (r *randomRun) rename() {
	m := r.pickTable(isLive)
	if m == nil {
		return
	}
	team, name := pick(r, teams), r.pickName()
	body := fmt.Sprintf(`{"source":{"namespace":[%q],"name":%q},"destination":{"namespace":[%q],"name":%q}}`, m.team, m.name, team, name)
	if _, ok := r.send("rename", r.pickPrincipal("admin"), "POST", "/v1/tables/rename", body); ok {
		r.give(m, team, name)
		r.checkLoads(m)
	}
}

// give updates the model after a rename or registration.
func (r *randomRun) give(m *modelTable, team, name string) {
	if team != m.team {
		r.given = append(r.given, m.dirs...)
	}
	m.team, m.name = team, name
}

func (r *randomRun) drop() {
	if m := r.pickTable(isLive); m != nil {
		request := pick(r, [][2]string{{"DELETE", ""}, {"POST", "/unregister"}})
		_, ok := r.send("drop", m.team, request[0], m.path()+request[1], "")
		m.isLive = !ok
		// A table that was renamed takes over the files of earlier tables with that name only now.
		for _, f := range r.files {
			isShared := func(dir string) bool {
				return slices.Contains(m.dirs, dir) && strings.HasPrefix(f.location, dir+"/")
			}
			if o := f.owner; ok && o != nil && !o.isLive && o.stagedBy == "" && o.path() == m.path() && slices.ContainsFunc(o.dirs, isShared) {
				f.owner = m
			}
		}
	}
}

func (r *randomRun) register() {
	m := r.pickTable(func(m *modelTable) bool { return !m.isLive && !m.isPurged && m.stagedBy == "" })
	if m == nil {
		return
	}
	team, name := pick(r, append([]string{m.team}, teams...)), r.pickName()
	who, body := r.pickPrincipal(team), fmt.Sprintf(`{"name":%q,"metadata-location":%q}`, name, m.last.File)
	if got, ok := r.send("register", who, "POST", "/v1/namespaces/"+team+"/register", body); ok {
		if who != "admin" && who != m.team && slices.ContainsFunc(r.files, func(f *modelFile) bool { return f.owner == m }) {
			r.t.Errorf("%s registered a table that belongs to %s", who, m.team)
		}
		m.isLive = true
		r.give(m, team, name)
		r.changed(m, who, got)
	}
}

// changed updates the model after a table's directories change. It transfers files as the manual
// describes, checks the credentials, and adds a file.
func (r *randomRun) changed(m *modelTable, who string, got response) {
	m.last = got
	data := cmp.Or(m.dataPath(), got.Metadata.Location+"/data")
	if m.dirs = append(m.dirs, got.Metadata.Location, data); got.File != "" {
		m.metadataFiles = append(m.metadataFiles, got.File)
	}
	if slices.ContainsFunc(r.tables, func(o *modelTable) bool { return o != m && o.isLive && o.dataPath() == data }) {
		r.counts["shared data path"]++
	}
	for _, f := range r.files {
		if o := f.owner; strings.HasPrefix(f.location, got.Metadata.Location+"/") || strings.HasPrefix(f.location, data+"/") {
			if o == nil && who == "admin" || o != nil && !o.isLive && (o.stagedBy == who || m.isLive && o.path() == m.path()) {
				f.owner = m
			}
		}
	}
	r.checkCredentials(who, got.Credentials)
	defer r.remember(who, got.Credentials)
	r.counts["file"]++
	file := &modelFile{fmt.Sprint(data, "/", r.counts["file"], ".parquet"), m}
	r.checkEarlierCredentials(file)
	if m.isLive {
		got = r.server.must(200, "GET", m.path(), "", "Authorization: Bearer "+m.team, delegation)
	}
	if !r.reaches(got.Credentials, "PUT", file.location) {
		r.t.Errorf("%s cannot write %s of %s", m.team, file.location, m.path())
	}
	r.files = append(r.files, file)
	if m.isLive {
		r.remember(m.team, got.Credentials)
	}
}

func (r *randomRun) remember(who string, issued []generated.StorageCredential) {
	if slices.Contains(teams, who) {
		r.earlier[who] = append(r.earlier[who], issued...)
	}
}

// checkEarlierCredentials tries to write a new file with each team's earlier credentials: all that
// match it, plus a random one.
func (r *randomRun) checkEarlierCredentials(f *modelFile) {
	if slices.ContainsFunc(r.given, func(dir string) bool { return strings.HasPrefix(f.location, dir+"/") }) {
		return
	}
	for _, team := range teams {
		issued := slices.DeleteFunc(slices.Clone(r.earlier[team]), func(c generated.StorageCredential) bool { return !strings.HasPrefix(f.location, c.Prefix) })
		switch {
		case team == f.owner.team:
			if r.reaches(issued, "PUT", f.location) {
				r.counts["earlier credentials work"]++
			}
		case len(r.earlier[team]) > 0 && r.reaches(append(issued, pick(r, r.earlier[team])), "PUT", f.location):
			r.t.Errorf("earlier credentials of %s reach %s of %s", team, f.location, f.owner.path())
		}
	}
}

// checkLoads checks the credentials that the team and the reader get for a table.
func (r *randomRun) checkLoads(m *modelTable) {
	for _, who := range []string{m.team, "reader"} {
		issued := r.server.must(200, "GET", m.path(), "", "Authorization: Bearer "+who, delegation).Credentials
		r.checkCredentials(who, issued)
		for _, f := range r.files {
			if f.owner == m && !r.reaches(issued, "GET", f.location) {
				r.t.Errorf("%s cannot read %s of %s", who, f.location, m.path())
			}
		}
	}
}

// checkCredentials probes files that a principal has no permission for: all those near the
// credentials' directories, and a sample of the rest.
func (r *randomRun) checkCredentials(who string, issued []generated.StorageCredential) {
	for i, f := range r.files {
		if who == "admin" || f.owner != nil && f.owner.team == who {
			continue
		}
		isNear := slices.ContainsFunc(issued, func(c generated.StorageCredential) bool {
			top, _, _ := strings.Cut(strings.TrimPrefix(c.Prefix, r.warehouse+"/"), "/")
			return strings.HasPrefix(f.location, r.warehouse+"/"+top) && !slices.Contains(teams, top) || strings.HasPrefix(f.location, c.Prefix)
		})
		if !isNear && i%25 != 0 {
			continue
		}
		for _, method := range []string{"GET", "PUT"} {
			if mayRead := who == "reader" && f.owner != nil; !(mayRead && method == "GET") && r.reaches(issued, method, f.location) {
				r.t.Errorf("%s can %s %s of %+v", who, method, f.location, f.owner)
			}
		}
	}
}

// reaches reports whether MinIO allows a request with one of the credentials.
func (r *randomRun) reaches(issued []generated.StorageCredential, method, file string) bool {
	return slices.ContainsFunc(issued, func(c generated.StorageCredential) bool {
		probe := [3]string{c.Config["s3.access-key-id"], method, file}
		if allowed, ok := r.probes[probe]; ok {
			return allowed
		}
		client := r.minio.ClientWith(c.Config["s3.access-key-id"], c.Config["s3.secret-access-key"], c.Config["s3.session-token"])
		bucket, key := testminio.Split(file)
		var err error
		if method == "PUT" {
			_, err = client.PutObject(r.t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("rows")})
		} else {
			_, err = client.HeadObject(r.t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
		}
		if err != nil && !strings.Contains(err.Error(), "StatusCode: 403") {
			r.t.Fatal(err)
		}
		r.probes[probe] = err == nil
		return err == nil
	})
}
