// Package bench measures the speed and memory use of the catalog server process on Linux. Run it
// with "make bench"; the results are in docs/testing.md.
package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sys/unix"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit/apache"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var buildServer = testproc.Program("server")

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "floor" {
		panic(serveFloor(newStorage(os.Args[2], os.Args[3])))
	}
	os.Exit(testproc.Main(testdb.Main(m)).Run())
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// storage is a warehouse in a local directory or on MinIO.
type storage struct {
	location, endpoint string
	client             *s3.Client // nil for a local directory
}

func newStorage(location, endpoint string) storage {
	if endpoint == "" {
		return storage{location: location}
	}
	return storage{location, endpoint, s3.New(s3.Options{
		BaseEndpoint: &endpoint, UsePathStyle: true, Region: testminio.Region,
		Credentials: credentials.NewStaticCredentialsProvider(testminio.AccessKey, testminio.SecretKey, ""),
	})}
}

// write stores a file durably.
func (s storage) write(ctx context.Context, location string, content []byte) error {
	if s.client != nil {
		bucket, key, _ := strings.Cut(strings.TrimPrefix(location, "s3://"), "/")
		_, err := s.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(content)})
		return err
	}
	file, err := os.Create(location)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	dir, openErr := os.Open(filepath.Dir(location))
	return errors.Join(err, openErr, file.Sync(), file.Close(), dir.Sync(), dir.Close())
}

// server is a process that serves HTTP.
type server struct {
	url     string
	process *testproc.Process
	storage storage
	// keys is false for Apache's server, which doesn't advertise keys and runs out of memory if
	// large commits carry them.
	keys bool
	// compilers is the result of compilerStatistics for a Java server.
	compilers []string
}

// cpuTime returns the CPU time used by the server, excluding the JVM's compiler threads. Those stay
// busy long after warm-up, but would be idle in a server that has been up for days.
func (s server) cpuTime(b *testing.B) time.Duration {
	total := processCPUTime(b, s.process.PID())
	for _, file := range s.compilers {
		text, err := os.ReadFile(file)
		check(b, err)
		var nanoseconds int64
		_, err = fmt.Sscan(string(text), &nanoseconds)
		check(b, err)
		total -= time.Duration(nanoseconds)
	}
	return total
}

func processCPUTime(b *testing.B, pid int) time.Duration {
	var used unix.Timespec
	check(b, unix.ClockGettime(int32(^pid<<3|2), &used)) // the ID that clock_getcpuclockid(3) returns
	return time.Duration(used.Nano())
}

// compilerStatistics returns the /proc files that report the CPU time of a JVM's compiler threads.
func compilerStatistics(b *testing.B, pid int) (files []string) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	check(b, err)
	for _, thread := range threads {
		if name, _ := os.ReadFile(thread + "/comm"); bytes.Contains(name, []byte("CompilerThre")) { // Linux truncates the name
			files = append(files, thread+"/schedstat")
		}
	}
	if len(files) == 0 {
		b.Fatal("the JVM has no compiler threads")
	}
	return files
}

// disableKeys selects the baseline for the cost of keys. A keyless request to a server with keys
// enabled isn't one, because it still gets a transaction and may get a mark.
const disableKeys = "--idempotency.enabled=false"

func startOnceberg(b *testing.B, s storage, flags ...string) server {
	binary := buildServer(b)
	return startBinary(b, binary, s, flags...)
}

// startBinary migrates the database with the given onceberg server binary, then starts it.
func startBinary(b *testing.B, binary string, s storage, flags ...string) server {
	cmd := exec.Command(binary, append(flags, "--listen=127.0.0.1:0", "--log.level=error",
		"--data-folder", b.TempDir(), "--catalog.warehouse", s.location)...)
	cmd.Env = []string{"AWS_EC2_METADATA_DISABLED=true"}
	migrate := exec.Command(binary, append([]string{"migrate"}, cmd.Args[1:]...)...)
	migrate.Env = cmd.Env
	testproc.Output(b, migrate)
	url, process := testproc.Serve(b, cmd)
	return server{url, process, s, true, nil}
}

func startApache(b *testing.B, s storage) server {
	dir := b.TempDir()
	classPath, err := apache.ClassPath(b.Context(), "../../../../tests/clients/java", dir+"/maven.log")
	check(b, err)
	env := []string{"JAVA_TOOL_OPTIONS=-XX:-UseDynamicNumberOfCompilerThreads"} // keep compiler threads from exiting
	if s.client != nil {
		env = append(env, "AWS_EC2_METADATA_DISABLED=true", "AWS_REGION="+testminio.Region,
			"AWS_ACCESS_KEY_ID="+testminio.AccessKey, "AWS_SECRET_ACCESS_KEY="+testminio.SecretKey,
			"CATALOG_IO__IMPL=org.apache.iceberg.aws.s3.S3FileIO", "CATALOG_S3_ENDPOINT="+s.endpoint, "CATALOG_S3_PATH__STYLE__ACCESS=true")
	}
	a := apache.Start(b, classPath, time.Minute, env...)
	return server{a.URL, a.Process, s, false, compilerStatistics(b, a.PID())}
}

func startFloor(b *testing.B, s storage) server {
	url, process := testproc.Serve(b, exec.Command(os.Args[0], "floor", s.location, s.endpoint))
	return server{url, process, s, false, nil}
}

// serveFloor does only the work that no catalog can avoid. PUT sets the metadata, GET returns it,
// and POST stores and returns it. Requests must not overlap.
func serveFloor(s storage) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	fmt.Println("http://" + listener.Addr().String())
	var metadata []byte
	return http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		switch r.Method {
		case http.MethodPut:
			metadata, err = io.ReadAll(r.Body)
		case http.MethodPost:
			err = s.write(r.Context(), s.location+"/"+rand.Text(), metadata)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Write(metadata)
	}))
}
