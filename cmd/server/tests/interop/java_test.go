//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/tests/interop/report"
	apacheserver "github.com/onceberg/onceberg/internal/testkit/apache"
)

// prepareTimeout limits the downloads of the first run.
const prepareTimeout = 15 * time.Minute

// prepareJava compiles the Java project once and returns its class path.
var prepareJava = sync.OnceValues(func() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), prepareTimeout)
	defer cancel()
	return apacheserver.ClassPath(ctx, "java", filepath.Join(*out, "maven.log"))
})

// kit returns a function that runs a class of Apache's compatibility kit, or only the given methods.
func kit(class string, methods ...string) func(context.Context, *testing.T, run) ([]report.Test, error) {
	return func(ctx context.Context, t *testing.T, r run) ([]report.Test, error) {
		return junit(ctx, t, r, map[string]string{
			"rck.local":                     "false",
			"rck.requires-namespace-create": "true",
			"rck.supports-names-with-dot":   strconv.FormatBool(r.subject.dots),
			// The kit of 1.11.0 has no test of it yet.
			"rck.supports-variant": "true",
		}, selectors(class, methods)...)
	}
}

// selectors returns the arguments of JUnit's launcher that select a class, or only the given methods.
func selectors(class string, methods []string) []string {
	if len(methods) == 0 {
		return []string{"--select-class=" + class}
	}
	selected := make([]string, len(methods))
	for i, method := range methods {
		selected[i] = "--select-method=" + class + "#" + method
	}
	return selected
}

// javaTests returns a function that runs test classes of this project with Apache's client.
func javaTests(classes ...string) func(context.Context, *testing.T, run) ([]report.Test, error) {
	return func(ctx context.Context, t *testing.T, r run) ([]report.Test, error) {
		properties := map[string]string{
			"interop.advertise":   r.subject.advertise,
			"interop.in-progress": r.subject.inProgress,
		}
		if r.server.hold != nil {
			properties["interop.hold"] = (&databaseLock{hold: r.server.hold}).serve(t)
		}
		var selected []string
		for _, class := range classes {
			selected = append(selected, selectors(javaPackage+class, nil)...)
		}
		return junit(ctx, t, r, properties, selected...)
	}
}

// junit runs the selected tests against a server, with system properties.
func junit(ctx context.Context, t *testing.T, r run, properties map[string]string, selectors ...string) ([]report.Test, error) {
	classPath, err := prepareJava()
	if err != nil {
		return nil, err
	}
	return junitOn(ctx, t, r, classPath, properties, selectors...)
}

// classPathWith returns the compiled tests with the libraries of another release of Iceberg.
func classPathWith(ctx context.Context, r run, release string) (string, error) {
	classPath, err := prepareJava()
	if err != nil {
		return "", err
	}
	file := filepath.Join(r.dir, "classpath")
	maven := command(ctx, "java", "mvn", "-q", "-B", "dependency:build-classpath", "-Diceberg.version="+release, "-Dmdep.outputFile="+file)
	if err := runToFile(maven, filepath.Join(r.dir, "maven.log")); err != nil {
		return "", err
	}
	libraries, err := os.ReadFile(file)
	return filepath.SplitList(classPath)[0] + string(filepath.ListSeparator) + string(libraries), err
}

// junitOn is like junit with another class path.
func junitOn(ctx context.Context, t *testing.T, r run, classPath string, properties map[string]string, selectors ...string) ([]report.Test, error) {
	// The second compiler is slower for short runs. The kit passes all system properties to its
	// client.
	args := []string{"-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + t.TempDir(), "-Duri=" + r.server.url, "-Dwarehouse=" + warehouse}
	for name, value := range properties {
		if value != "" {
			args = append(args, "-D"+name+"="+value)
		}
	}
	args = append(args, "-cp", classPath, "org.junit.platform.console.ConsoleLauncher", "execute", "--disable-banner",
		"--disable-ansi-colors", "--details=tree", "--details-theme=ascii", "--fail-if-no-tests", "--reports-dir="+r.dir)
	args = append(args, selectors...)
	exitErr := runToFile(command(ctx, r.dir, "java", args...), filepath.Join(r.dir, "output.log"))
	return readJUnit(filepath.Join(r.dir, "TEST-junit-jupiter.xml"), exitErr)
}

// readJUnit reads the report of a command. exitErr is the error of the command.
func readJUnit(file string, exitErr error) ([]report.Test, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("no report: %w", firstError(exitErr, err))
	}
	defer f.Close()
	tests, err := report.JUnit(f)
	if err != nil {
		return nil, firstError(err, exitErr)
	}
	return tests, errorWithoutFailure(tests, exitErr)
}

// errorWithoutFailure returns the error of a command, unless a failed test explains it.
func errorWithoutFailure(tests []report.Test, exitErr error) error {
	if exitErr == nil || (report.Suite{Tests: tests}).Count(report.Failed) > 0 {
		return nil
	}
	return exitErr
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
