//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/apache"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// PrepareJava compiles the Java project once and returns its class path.
var PrepareJava = sync.OnceValues(func() (string, error) {
	return prepare("java", func(ctx context.Context) (string, error) {
		return apache.ClassPath(ctx, ClientPath("java"), filepath.Join(*out, "maven.log"))
	})
})

// JavaFlags speed up short-lived JVMs. The C2 compiler and a parallel collector would cost more
// than they save, and bytecode verification accounts for a tenth of the startup time.
var JavaFlags = []string{
	"-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
}

// kit returns a suite function that runs a class from Apache's compatibility kit, or only the given
// methods of it.
func kit(class string, methods ...string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return func(ctx context.Context, t *testing.T, r Run) ([]report.Test, error) {
		return JUnit(ctx, t, r, map[string]string{
			"rck.local":                     "false",
			"rck.requires-namespace-create": "true",
			"rck.supports-names-with-dot":   strconv.FormatBool(r.Subject.Dots),
			// The 1.11.0 kit has no variant test yet.
			"rck.supports-variant": "true",
		}, Selectors(class, methods)...)
	}
}

// Selectors returns the JUnit launcher arguments that select a class, or only the given methods.
func Selectors(class string, methods []string) []string {
	if len(methods) == 0 {
		return []string{"--select-class=" + class}
	}
	selected := make([]string, len(methods))
	for i, method := range methods {
		selected[i] = "--select-method=" + class + "#" + method
	}
	return selected
}

// JavaTests returns a suite function that runs this project's test classes with Apache's client.
func JavaTests(classes ...string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return JavaTestsWith("", classes...)
}

// JavaTestsWith is like JavaTests but uses the given Iceberg release, unless it is empty.
func JavaTestsWith(release string, classes ...string) func(context.Context, *testing.T, Run) ([]report.Test, error) {
	return func(ctx context.Context, t *testing.T, r Run) ([]report.Test, error) {
		properties := map[string]string{
			"interop.advertise":   r.Subject.Advertise,
			"interop.in-progress": r.Subject.InProgress,
		}
		if r.Server.Hold != nil {
			properties["interop.hold"] = (&databaseLock{hold: r.Server.Hold}).serve(t)
		}
		var selected []string
		for _, class := range classes {
			selected = append(selected, Selectors(JavaPackage+class, nil)...)
		}
		if release == "" {
			return JUnit(ctx, t, r, properties, selected...)
		}
		classPath, err := ClassPathWith(ctx, r, release)
		if err != nil {
			return nil, err
		}
		return JUnitOn(ctx, t, r, classPath, properties, selected...)
	}
}

// JUnit runs the selected tests against r.Server with the given system properties.
func JUnit(ctx context.Context, t *testing.T, r Run, properties map[string]string, Selectors ...string) ([]report.Test, error) {
	classPath, err := PrepareJava()
	if err != nil {
		return nil, err
	}
	return JUnitOn(ctx, t, r, classPath, properties, Selectors...)
}

// ClassPathWith returns a class path that combines the compiled tests with the libraries of another
// Iceberg release.
func ClassPathWith(ctx context.Context, r Run, release string) (string, error) {
	classPath, err := PrepareJava()
	if err != nil {
		return "", err
	}
	file := filepath.Join(r.Dir, "classpath")
	// The kit's build properties would make the client report the kit's version instead of its own.
	maven := Command(ctx, ClientPath("java"), "mvn", "-q", "-B", "dependency:build-classpath",
		"-Diceberg.version="+release, "-DexcludeArtifactIds=iceberg-open-api", "-Dmdep.outputFile="+file)
	if err := RunToFile(maven, filepath.Join(r.Dir, "maven.log")); err != nil {
		return "", err
	}
	libraries, err := os.ReadFile(file)
	return filepath.SplitList(classPath)[0] + string(filepath.ListSeparator) + string(libraries), err
}

// JUnitOn is like JUnit but uses the given class path.
func JUnitOn(ctx context.Context, t *testing.T, r Run, classPath string, properties map[string]string, Selectors ...string) ([]report.Test, error) {
	// The kit passes all system properties to its client.
	args := append(slices.Clone(JavaFlags), "-Djava.io.tmpdir="+t.TempDir(), "-Duri="+r.Server.URL, "-Dwarehouse="+Warehouse)
	for name, value := range properties {
		if value != "" {
			args = append(args, "-D"+name+"="+value)
		}
	}
	args = append(args, "-cp", classPath, "org.junit.platform.console.ConsoleLauncher", "execute", "--disable-banner",
		"--disable-ansi-colors", "--details=tree", "--details-theme=ascii", "--fail-if-no-tests", "--reports-dir="+r.Dir)
	args = append(args, Selectors...)
	cmd := Command(ctx, r.Dir, "java", args...)
	cmd.Env = append(os.Environ(), r.Env...)
	exitErr := RunToFile(cmd, filepath.Join(r.Dir, "output.log"))
	return readJUnit(filepath.Join(r.Dir, "TEST-junit-jupiter.xml"), exitErr)
}

// readJUnit parses the JUnit report written by a command that returned exitErr.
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
	return tests, ErrorWithoutFailure(tests, exitErr)
}

// ErrorWithoutFailure returns a command's exit error, or nil if a failed test explains it.
func ErrorWithoutFailure(tests []report.Test, exitErr error) error {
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
