// Package apache runs RESTCatalogServer, the server that Apache uses to test its own Iceberg
// clients, for comparisons with cmd/server. It needs Maven and Java 17.
package apache

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Server contains the settings of a RESTCatalogServer.
type Server struct {
	ClassPath string // see ClassPath
	Port      int
	Database  string // the SQLite file of the catalog
	Warehouse string // the folder for tables
	// LockTimeout is the time for which the server waits for a locked database.
	LockTimeout time.Duration
	// Temp is the folder for temporary files.
	Temp string
}

// Command returns the command that starts the server on 127.0.0.1. LoopbackServer is a class of the Maven project.
func (s Server) Command() *exec.Cmd {
	cmd := exec.Command("java", "-Xmx1g", "-cp", s.ClassPath, "org.apache.iceberg.rest.LoopbackServer")
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME"), "TMPDIR=" + s.Temp, "LC_ALL=C.UTF-8",
		"CATALOG_REST_PORT=" + strconv.Itoa(s.Port),
		"CATALOG_WAREHOUSE=file://" + s.Warehouse,
		"CATALOG_URI=jdbc:sqlite:" + s.Database + "?busy_timeout=" + strconv.FormatInt(s.LockTimeout.Milliseconds(), 10),
		"CATALOG_JDBC_STRICT__MODE=true", // tables need a namespace
	}
	return cmd
}

// URL returns the URL for clients.
func (s Server) URL() string { return fmt.Sprintf("http://127.0.0.1:%d", s.Port) }

// Ready reports whether the server responds.
func (s Server) Ready() bool {
	client := http.Client{Timeout: time.Second}
	defer client.CloseIdleConnections()
	response, err := client.Get(s.URL() + "/v1/config")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// FreePort returns an unused port.
func FreePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// ClassPath compiles a Maven project that depends on the server, and returns its class path.
// It writes Maven's output to logFile.
func ClassPath(ctx context.Context, mavenProject, logFile string) (classPath string, err error) {
	output, err := os.Create(logFile)
	if err != nil {
		return "", err
	}
	defer output.Close()
	cmd := exec.CommandContext(ctx, "mvn", "-q", "-B", "test-compile", "dependency:build-classpath",
		"-Dmdep.outputFile=target/classpath", "-Dmdep.includeScope=test")
	cmd.Dir = mavenProject
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(logFile)
		return "", fmt.Errorf("compiling %s with Maven and Java 17: %w\n%s", mavenProject, err, text[max(0, len(text)-2000):])
	}
	libraries, err := os.ReadFile(filepath.Join(mavenProject, "target", "classpath"))
	if err != nil {
		return "", err
	}
	classes, err := filepath.Abs(filepath.Join(mavenProject, "target", "test-classes"))
	if err != nil {
		return "", err
	}
	return classes + string(filepath.ListSeparator) + strings.TrimSpace(string(libraries)), nil
}
