//go:build interop

package interop

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/minioproc"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// Client is a program that can have a Session. Its value is its name in the manual.
type Client string

// The clients. Trino needs a server at TRINO_URL, and can only list tables.
const (
	ClickHouseClient Client = "ClickHouse"
	DuckDBClient     Client = "DuckDB"
	JavaClient       Client = "Java"
	PyIcebergClient  Client = "PyIceberg"
	TrinoClient      Client = "Trino"
)

// statementTimeout ends a test whose client hangs.
const statementTimeout = 5 * time.Minute

// SessionSettings connect a client to a catalog and to the bucket "lake" of MinIO.
type SessionSettings struct {
	CatalogURL, StorageURL string
	// Login has settings in the client's own syntax; see DocumentedLogin.
	Login []string
	// IsVended is true if the client must get its credentials for the storage from the catalog.
	IsVended bool
}

// Session is a client that keeps its connections and its token between statements. It runs one statement at a time.
type Session struct {
	Client Client
	// Log has the client's standard error.
	Log *testproc.Log

	input  io.Writer
	output *os.File
	lines  *bufio.Scanner // of output
}

// StartSession starts a client that ends with the test. Its first statement must be "connect".
func (c Client) StartSession(t *testing.T, settings SessionSettings) *Session {
	t.Helper()
	cmd := c.command(t)
	cmd.Dir = t.TempDir()
	cmd.Args = append(cmd.Args, settings.Login...)
	cmd.Env = append(cmd.Env, settings.variables()...)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close() // the client has its own copy
	t.Cleanup(func() { output.Close() })
	cmd.Stdout = stdout
	process := testproc.Run(t, cmd)
	return &Session{Client: c, Log: &process.Log, input: input, output: output, lines: bufio.NewScanner(output)}
}

// command installs the client, and returns the command of its session.
func (c Client) command(t *testing.T) *exec.Cmd {
	t.Helper()
	if c == JavaClient {
		classPath, err := PrepareJava()
		if err != nil {
			t.Fatal(err)
		}
		return ServerCommand(t, "java", append(slices.Clone(JavaFlags), "-Djava.io.tmpdir="+t.TempDir(), "-cp", classPath, JavaPackage+"Session")...)
	}
	requirements := map[Client]string{
		ClickHouseClient: "sessions/clickhouse.txt",
		DuckDBClient:     DuckDB.Requirements,
		PyIcebergClient:  PyIceberg.Requirements,
		TrinoClient:      Trino.Requirements,
	}
	python, err := PreparePython(requirements[c])
	if err != nil {
		t.Fatal(err)
	}
	cmd := ServerCommand(t, python, "-B", ClientPath("sessions/"+strings.ToLower(string(c))+"_session.py"))
	cmd.Env = append(cmd.Env, "PYTHONPATH="+ClientPath("engines"), "TRINO_URL="+os.Getenv("TRINO_URL"))
	return cmd
}

// variables returns the environment of a session. An SDK always has an endpoint and keys, so it never contacts AWS.
func (s SessionSettings) variables() []string {
	secret := minioproc.SecretKey
	if s.IsVended {
		secret = "invalid"
	}
	return []string{
		"ONCEBERG_TEST_URL=" + s.CatalogURL, fmt.Sprint("ONCEBERG_TEST_VENDED=", s.IsVended), "ONCEBERG_TEST_S3_SECRET_KEY=" + minioproc.SecretKey,
		"AWS_ENDPOINT_URL=" + s.StorageURL, "AWS_REGION=" + minioproc.Region,
		"AWS_ACCESS_KEY_ID=" + minioproc.AccessKey, "AWS_SECRET_ACCESS_KEY=" + secret,
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_EC2_METADATA_SERVICE_ENDPOINT=" + s.StorageURL,
	}
}

// Run runs a statement such as "insert sales.orders 1 2" once, and returns the values of its result.
// The first word names a method of the programs in tests/clients/sessions.
func (s *Session) Run(statement string) ([]string, error) {
	result, err := s.exchange(statement)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: no result: %w", s.Client, statement, err)
	}
	values, isSuccess := strings.CutPrefix(result, "ok")
	if !isSuccess {
		return nil, fmt.Errorf("%s: %s: %s", s.Client, statement, result)
	}
	return strings.Fields(values), nil
}

// exchange sends a statement, and returns the line with its result. It skips other output of the client.
func (s *Session) exchange(statement string) (string, error) {
	if err := s.output.SetReadDeadline(time.Now().Add(statementTimeout)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(s.input, statement); err != nil {
		return "", err
	}
	for s.lines.Scan() {
		if result, found := strings.CutPrefix(s.lines.Text(), "result: "); found {
			return result, nil
		}
	}
	return "", cmp.Or(s.lines.Err(), io.ErrUnexpectedEOF)
}
