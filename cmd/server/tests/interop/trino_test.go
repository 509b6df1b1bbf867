//go:build interop

package interop_test

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestTrino runs conform engine with Trino, directly and through the proxy.
func TestTrino(t *testing.T) {
	t.Setenv("TRINO_URL", startTrino(t))
	trino := interop.Engine{Name: "trino", Requirements: "engines/trino.txt", Outcomes: maps.Clone(interop.PyIceberg.Outcomes)}
	trino.Outcomes["503-retry-after"], trino.Outcomes["unapplied-503-retry-after"] = conformance.WrittenOnce, conformance.WrittenOnce
	trino.RunThroughProxy(t, interop.Subject{Name: "sqlite", Start: startOnSQLite})
	trino.RunThroughProxyOnApache(t)
	t.Run("direct", func(t *testing.T) { trino.RunConform(t, interop.Subject{Name: "sqlite", Start: startOnSQLite}) })
}

// startTrino returns the URL of a Trino server that ends with the test.
func startTrino(t *testing.T) string {
	java, dir := findJava25(t), t.TempDir()
	file := filepath.Join(dir, "classpath")
	maven := interop.Command(t.Context(), "trino", "mvn", "-q", "-B", "dependency:build-classpath", "-Dmdep.outputFile="+file)
	if err := interop.RunToFile(maven, filepath.Join(dir, "maven.log")); err != nil {
		t.Fatal(err)
	}
	classPath, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	port := testkit.FreePort(t)
	trino := testproc.Run(t, interop.ServerCommand(t, java, "-Xmx3g", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+dir,
		"--add-modules=jdk.incubator.vector", "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow",
		"-Djdk.attach.allowAttachSelf=true", "-cp", strings.TrimSpace(string(classPath)), "trino/Server.java", port))
	if err := trino.WaitUntil(t.Context(), func() bool { return strings.Contains(trino.Log.String(), "Trino listens on ") }); err != nil {
		t.Fatal(err)
	}
	return "http://127.0.0.1:" + port
}

func findJava25(t *testing.T) string {
	if home := os.Getenv("JAVA25_HOME"); home != "" {
		return filepath.Join(home, "bin", "java")
	}
	found, _ := filepath.Glob("/usr/lib/jvm/*-25*/bin/java")
	if len(found) == 0 {
		t.Fatal("Trino needs JDK 25: set JAVA25_HOME to its folder")
	}
	return found[0]
}
