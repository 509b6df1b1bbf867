//go:build interop

package storage

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	vendingFlag = "--catalog.vending.role=" + testminio.Role
	delegation  = "X-Iceberg-Access-Delegation: vended-credentials"
	asReader    = "Authorization: Bearer reader"

	readOnly  = "get list"
	readWrite = "get list put delete"
)

// expectAccess checks what MinIO lets the credentials in r do with a file and its directory.
func (l *lake) expectAccess(r response, file, want string) {
	t := l.t
	t.Helper()
	if len(r.Credentials) == 0 {
		t.Fatalf("no credentials in %s", r.text)
	}
	l.put(file, []byte("rows"))
	config := r.Credentials[0].Config
	client := l.minio.ClientWith(config["s3.access-key-id"], config["s3.secret-access-key"], config["s3.session-token"])
	bucket, key := testminio.Split(file)
	object, getErr := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if getErr == nil {
		object.Body.Close()
	}
	_, listErr := client.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: aws.String(key[:strings.LastIndex(key, "/")+1])})
	_, putErr := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("other")})
	_, deleteErr := client.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
	var allowed []string
	for i, err := range []error{getErr, listErr, putErr, deleteErr} {
		if err == nil {
			allowed = append(allowed, strings.Fields(readWrite)[i])
		} else if !strings.Contains(err.Error(), "AccessDenied") {
			t.Error(err)
		}
	}
	if got := strings.Join(allowed, " "); got != want {
		t.Errorf("%s: allowed %q, want %q", file, got, want)
	}
}

// Every operation that vends credentials, and its replay, grants the principal's level of access to
// exactly one table.
func testCredentials(t *testing.T, l *lake) {
	s := l.start(vendingFlag)
	var secrets []string
	expect := func(r response, location, want string) {
		t.Helper()
		l.expectAccess(r, location+"/data/file", want)
		for _, other := range []string{location + "2/file", l.warehouse + "/file"} {
			l.expectAccess(r, other, "")
		}
		// Without the slash, Java would also use them for files in location+"2".
		if prefix := r.Credentials[0].Prefix; prefix != location+"/" {
			t.Errorf("credentials prefix = %s, want %s/", prefix, location)
		}
		config := r.Credentials[0].Config
		expires, _ := strconv.ParseInt(config["s3.session-token-expires-at-ms"], 10, 64)
		if left := time.Until(time.UnixMilli(expires)); left < 45*time.Minute || left > time.Hour ||
			config["s3.endpoint"] != string(l.proxy.Endpoint)+"/" || config["client.region"] != testminio.Region ||
			strings.Contains(r.text, testminio.SecretKey) {
			t.Errorf("got %s, want credentials valid for 45 to 60 minutes, with the endpoint and region and without the server's secret key", r.text)
		}
		secrets = append(secrets, config["s3.secret-access-key"], config["s3.session-token"])
	}
	dropped := s.create("dropped").File
	s.must(204, "DELETE", tables+"/dropped", "")
	for _, c := range [][2]string{{tables, newTable("t")}, {tables, newTable("staged", `"stage-create":true`)}, {register, registration("r", dropped)}} {
		key := newKey()
		for range 2 {
			r := s.must(200, "POST", c[0], c[1], key, delegation)
			expect(r, r.Metadata.Location, readWrite)
		}
	}
	for principal, want := range map[string]string{"Authorization: Bearer deputy": readWrite, asReader: readOnly} {
		loaded := s.must(200, "GET", tables+"/t", "", principal, delegation)
		key := newKey()
		plan := s.must(200, "POST", tables+"/t/plan", "{}", principal, delegation, key)
		for _, r := range []response{
			loaded, plan,
			s.must(200, "GET", tables+"/t", "", principal, delegation, "If-None-Match: "+loaded.header.Get("ETag")),
			s.must(200, "GET", "/"+loaded.Credentials[0].Config["client.refresh-credentials-endpoint"], "", principal),
			s.must(200, "POST", tables+"/t/plan", "{}", principal, delegation, key),
			s.must(200, "GET", tables+"/t/plan/"+plan.PlanID, "", principal, delegation),
		} {
			expect(r, loaded.Metadata.Location, want)
		}
		l.expectAccess(loaded, loaded.Metadata.Location+"/metadata/1.metadata.json", strings.Replace(want, " put", "", 1))
	}
	stored := s.log.String() + s.must(200, "GET", tables+"/t", "").text
	for _, name := range []string{"catalog.db", "catalog.db-wal"} {
		text, err := os.ReadFile(filepath.Join(l.dir, name))
		check(t, err)
		stored += string(text)
	}
	for _, want := range []string{"credentials=write", "credentials=read", "folders=[" + l.warehouse + "/ns/t-"} {
		if !strings.Contains(s.log.String(), want) {
			t.Errorf("no audit line has %s", want)
		}
	}
	for _, secret := range secrets {
		if strings.Contains(stored, secret) {
			t.Fatal("a secret is in the log, in the database, or in a response without delegation")
		}
	}
}

// Names and locations must be literal text in a policy. MinIO cannot express that for some
// locations, and those get no credentials.
func testSpecialCharacters(t *testing.T, l *lake) {
	s := l.start(vendingFlag)
	neighbour := s.create("n", at(l.warehouse+"/n")).Metadata.Location + "/file"
	expect := func(r response) {
		t.Helper()
		l.expectAccess(r, r.Metadata.Location+"/file", readWrite)
		l.expectAccess(r, neighbour, "")
		s.must(200, "GET", "/"+r.Credentials[0].Config["client.refresh-credentials-endpoint"], "")
	}
	for _, name := range []string{"*", "?", "${aws:username}", "a+b c/d$", strings.Repeat("表", 300)} {
		expect(s.must(200, "POST", tables, newTable(name), delegation))
	}
	for i, dir := range []string{`a","b`, "a$b", "表😀 <&>"} {
		expect(s.must(200, "POST", tables, newTable(fmt.Sprint("plain", i), at(l.warehouse+"/"+dir)), delegation))
	}
	for i, dir := range []string{"*", "?", "${aws:username}", "${*}"} {
		if r := s.must(200, "POST", tables, newTable(fmt.Sprint(i), at(l.warehouse+"/"+dir)), delegation); len(r.Credentials) > 0 {
			t.Errorf("got credentials for %s, want none", dir)
		}
		if r := s.must(403, "GET", fmt.Sprint(tables, "/", i, "/credentials"), ""); !strings.Contains(r.text, "cannot contain a literal") {
			t.Errorf("403 body = %s, want it to name the character that a policy cannot contain", r.text)
		}
	}
}

// One session covers all of a table's directories, even in other buckets. A move that no policy can
// describe is rejected.
func testDirs(t *testing.T, l *lake) {
	other := l.minio.Bucket(t)
	s := l.start(vendingFlag, "--catalog.locations="+other)
	first := s.create("t", `"properties":{"write.data.path":"`+other+`/data"}`).Metadata.Location
	move := func(i int) response {
		return s.do("POST", tables+"/t", `{"requirements":[],"updates":[{"action":"set-location",`+at(fmt.Sprint(first, "-", i))+`}]}`)
	}
	moves := 0
	for ; move(moves).status == 200; moves++ {
	}
	if r := move(moves); moves < 5 || r.status != 400 || !strings.Contains(r.text, "too long") {
		t.Errorf("after %d moves, got %d %s; want a 400 for a policy that is too long, after at least 5 moves", moves, r.status, r.text)
	}
	for _, r := range []response{s.must(200, "GET", tables+"/t", "", delegation), s.must(200, "GET", tables+"/t/credentials", "")} {
		for _, dir := range []string{first, other + "/data", fmt.Sprint(first, "-", moves-1)} {
			l.expectAccess(r, dir+"/file", readWrite)
		}
		l.expectAccess(r, other+"/data/1.metadata.json", "get list delete")
		l.expectAccess(r, other+"/file", "")
	}
	release := exec.Command(buildServer(t), "release-claim", "--data-folder", l.dir, "--catalog.warehouse", l.warehouse, l.proxy.Flag(), first)
	release.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	if out := testproc.Output(t, release); !strings.Contains(out, "released") || move(moves).status != 200 {
		t.Errorf("release-claim did not make room for another move: %s", out)
	}

	// MinIO accepts the longest policy that the server sends.
	issued := map[bool]bool{}
	for length := 700; length < 800; length += 4 {
		dir := fmt.Sprint(other, "/", length, strings.Repeat("/"+strings.Repeat("x", 199), 4))
		r := s.must(200, "POST", tables, newTable(fmt.Sprint(length), at(dir[:length]), `"stage-create":true`), delegation)
		issued[len(r.Credentials) > 0] = true
	}
	if len(issued) != 2 {
		t.Errorf("no location is near the limit of a policy: %v", issued)
	}

	// Hadoop creates empty marker objects for directories.
	s.must(200, "POST", "/v1/namespaces", `{"namespace":["red"]}`)
	l.put(other+"/marked/a/", nil)
	l.put(other+"/used/a/file", []byte("rows"))
	for dir, status := range map[string]int{"/marked": 200, "/used": 403} {
		s.must(status, "POST", "/v1/namespaces/red/tables", newTable(dir, at(other+dir)), "Authorization: Bearer red")
	}
}

// If STS fails, no table is created, so the request can be retried. Clients that don't need
// credentials keep working.
func testWithoutSTS(_ *testing.T, l *lake) {
	s := l.start(vendingFlag, "--idempotency.store-type=in-memory") // the guard cannot roll back
	l.proxy.SetFaultFor(func(r *http.Request) bool { return r.Method == http.MethodPost }, faultproxy.DropRequest)
	key := newKey()
	s.must(503, "POST", tables, newTable("t"), delegation, key)
	s.must(503, "POST", register, registration("t", s.create("other").File), delegation)
	s.must(404, "GET", tables+"/t", "")
	s.must(503, "GET", tables+"/other", "", delegation)
	s.must(503, "GET", tables+"/other/credentials", "")
	l.proxy.Restore()
	s.must(200, "POST", tables, newTable("t"), delegation, key)
}
