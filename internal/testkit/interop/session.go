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

// Client identifies a client that supports a Session. The value is its name in the manual.
type Client string

// The supported clients. Trino requires a running server at TRINO_URL and can only list tables.
const (
	ClickHouseClient Client = "ClickHouse"
	DuckDBClient     Client = "DuckDB"
	JavaClient       Client = "Java"
	PyIcebergClient  Client = "PyIceberg"
	TrinoClient      Client = "Trino"
)

// statementTimeout keeps a hung client from blocking the test forever.
const statementTimeout = 5 * time.Minute

// SessionSettings connect a client to a catalog and to the MinIO bucket "lake".
type SessionSettings struct {
	CatalogURL, StorageURL string
	// Login holds settings in the client's own syntax; see DocumentedLogin.
	Login []string
	// IsVended forces the client to use storage credentials vended by the catalog.
	IsVended bool
	// Requirements is an optional requirements file that selects another release of a Python client.
	Requirements string
}

// Session is a long-running client that keeps its connections and token between statements. It runs
// one statement at a time.
type Session struct {
	Client Client
	// Log captures the client's standard error.
	Log *testproc.Log

	input  io.Writer
	output *os.File
	lines  *bufio.Scanner // reads from output
}

// StartSession runs the client until the test ends. The first statement must be "connect".
func (c Client) StartSession(t *testing.T, settings SessionSettings) *Session {
	t.Helper()
	cmd := c.command(t, settings)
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

// command installs the client and returns the command that starts a session.
func (c Client) command(t *testing.T, settings SessionSettings) *exec.Cmd {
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
	python, err := PreparePython(cmp.Or(settings.Requirements, requirements[c]))
	if err != nil {
		t.Fatal(err)
	}
	cmd := ServerCommand(t, python, "-B", ClientPath("sessions/"+strings.ToLower(string(c))+"_session.py"))
	cmd.Env = append(cmd.Env, "PYTHONPATH="+ClientPath("engines"), "TRINO_URL="+os.Getenv("TRINO_URL"))
	return cmd
}

// variables returns a session's environment. It always sets endpoints and keys, so that the SDKs
// never contact AWS.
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

// Run executes a statement such as "insert sales.orders 1 2" once and returns the result values.
// The first word names a method of the scripts in tests/clients/sessions.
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

// exchange sends a statement and returns its result line, skipping any other client output.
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
