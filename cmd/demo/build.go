package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const (
	spec             = "spec/rest-catalog-open-api.yaml"
	generatorPackage = "./cmd/gen"
	serverPackage    = "./examples/catalog"
)

// builder runs commands in a checkout and keeps their files in a temporary directory.
type builder struct{ root, temp string }

// buildServer generates the handlers and compiles the server in examples/catalog. It writes all
// files to dir and returns the path of the binary.
func buildServer(ctx context.Context, out io.Writer, dir string) (binary string, err error) {
	b := builder{temp: dir}
	root, err := b.run(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/onceberg/onceberg")
	if err != nil {
		return "", err
	}
	b.root = strings.TrimSpace(root)
	shared, serverOnly, err := b.serverDependencies(ctx)
	if err != nil {
		return "", err
	}

	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	gen, generated := filepath.Join(dir, "gen"), filepath.Join(dir, "catalog")
	binary = filepath.Join(dir, "catalog-server")
	for _, s := range []struct {
		name   string
		action func() (string, error)
	}{
		{"Building the generator", func() (string, error) {
			// Concurrent go commands would each compile the packages that both need.
			if err := b.compile(ctx, shared); err != nil {
				return "", err
			}
			// This only fills the build cache. The server's build reports any error that matters.
			background.Go(func() { _ = b.compile(ctx, serverOnly) })
			return b.build(ctx, gen, generatorPackage)
		}},
		{"Checking generated/ against the spec", func() (string, error) {
			return b.run(ctx, gen, "check")
		}},
		{"Generating handlers for examples/catalog", func() (string, error) {
			config := filepath.Join(b.root, serverPackage, "onceberg.yaml")
			result, err := b.run(ctx, gen, "--config", config, "--spec", spec, "--out", generated)
			result, _, _ = strings.Cut(result, ";") // the rest names the temporary directory
			return result, err
		}},
		{"Building the examples/catalog server", func() (string, error) {
			overlay, err := writeOverlay(generated, filepath.Join(b.root, "examples", "internal", "catalog"))
			if err != nil {
				return "", err
			}
			background.Wait()
			return b.build(ctx, binary, "-overlay", overlay, serverPackage)
		}},
	} {
		if err := runStep(out, s.name, s.action); err != nil {
			return "", err
		}
	}
	return binary, nil
}

// serverDependencies lists the server's dependencies, split by whether the generator has them too.
func (b builder) serverDependencies(ctx context.Context) (shared, serverOnly []string, err error) {
	const format = `{{range .Deps}}{{println "dep" .}}{{end}}`
	ofGenerator, err := b.run(ctx, "go", "list", "-f", format, generatorPackage)
	if err != nil {
		return nil, nil, err
	}
	ofServer, err := b.run(ctx, "go", "list", "-f", format, serverPackage)
	if err != nil {
		return nil, nil, err
	}
	for line := range strings.Lines(ofServer) {
		path, ok := strings.CutPrefix(strings.TrimSpace(line), "dep ")
		switch {
		case !ok: // a message from the go command
		case strings.Contains(ofGenerator, line):
			shared = append(shared, path)
		case strings.HasPrefix(path, "modernc.org/"):
			// SQLite is the longest chain of the build, and go starts with its first arguments.
			serverOnly = slices.Insert(serverOnly, 0, path)
		default:
			serverOnly = append(serverOnly, path)
		}
	}
	return shared, serverOnly, nil
}

// compile compiles packages into the build cache.
func (b builder) compile(ctx context.Context, packages []string) error {
	_, err := b.run(ctx, "go", append([]string{"build"}, packages...)...)
	return err
}

// build writes a binary to path. Unlike "go build", "go run" keeps the linked binary in the build
// cache, where the tests find it. With -exec cp, it copies the binary instead of running it.
func (b builder) build(ctx context.Context, path string, args ...string) (string, error) {
	return b.run(ctx, "go", slices.Concat([]string{"run", "-exec", "cp"}, args, []string{path})...)
}

// run runs a command and returns its output. Canceling ctx kills the command's whole process group,
// because a killed go command would leave its compilers running.
func (b builder) run(ctx context.Context, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = b.root
	cmd.Env = append(cmd.Environ(), "GOTMPDIR="+b.temp) // a killed go command can't clean up
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testproc.SignalWithParent(cmd.SysProcAttr, syscall.SIGKILL)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	text, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, text)
	}
	return string(text), nil
}

// writeOverlay writes a file for "go build -overlay" that makes the compiler read the generated
// files as if they were in the target directory.
func writeOverlay(generated, target string) (string, error) {
	files, err := filepath.Glob(filepath.Join(generated, "*.go"))
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for _, file := range files {
		replace[filepath.Join(target, filepath.Base(file))] = file
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	return generated + ".json", os.WriteFile(generated+".json", text, 0o600)
}
