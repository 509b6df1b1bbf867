package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const spec = "spec/rest-catalog-open-api.yaml"

// buildServer generates the handlers and compiles the server in examples/catalog. It writes
// all files to folder, and returns the path of the server.
func buildServer(ctx context.Context, out io.Writer, folder string) (binary string, err error) {
	root, err := runCommand(ctx, "", "go", "list", "-m", "-f", "{{.Dir}}", "github.com/onceberg/onceberg")
	if err != nil {
		return "", err
	}
	root = strings.TrimSpace(root)
	example := filepath.Join(root, "examples", "catalog")
	gen, generated := filepath.Join(folder, "gen"), filepath.Join(folder, "catalog")
	binary = filepath.Join(folder, "catalog-server")
	for _, s := range []struct {
		name   string
		action func() (string, error)
	}{
		{"Compile the generator", func() (string, error) {
			return build(ctx, root, gen, "./cmd/gen")
		}},
		{"Compare generated/ with the spec", func() (string, error) {
			return runCommand(ctx, root, gen, "check")
		}},
		{"Generate the handlers of examples/catalog", func() (string, error) {
			result, err := runCommand(ctx, root, gen, "--config", filepath.Join(example, "onceberg.yaml"), "--spec", spec, "--out", generated)
			result, _, _ = strings.Cut(result, ";") // the rest names the temporary folder
			return result, err
		}},
		{"Compile the server in examples/catalog", func() (string, error) {
			overlay, err := writeOverlay(generated, filepath.Join(root, "examples", "internal", "catalog"))
			if err != nil {
				return "", err
			}
			return build(ctx, example, binary, "-overlay", overlay, ".")
		}},
	} {
		if err := runStep(out, s.name, s.action); err != nil {
			return "", err
		}
	}
	return binary, nil
}

// build writes a program to path. Unlike "go build", "go run" keeps the linked program in the build cache, where
// the tests find it. With -exec, cp copies the program and nothing runs it.
func build(ctx context.Context, folder, path string, args ...string) (string, error) {
	return runCommand(ctx, folder, "go", slices.Concat([]string{"run", "-exec", "cp"}, args, []string{path})...)
}

// writeOverlay writes a file for "go build -overlay". With it, the compiler reads the generated
// files as if they were in the folder target.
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

// runCommand runs a program and returns its output.
func runCommand(ctx context.Context, folder, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = folder
	text, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, text)
	}
	return string(text), nil
}

// startServer runs the server on a free port, and returns its URL and a function that stops
// it.
func startServer(ctx context.Context, binary, folder string) (url string, stop func() error, err error) {
	server, err := testproc.Start(exec.Command(binary, "-listen", "127.0.0.1:0", "-folder", filepath.Join(folder, "data")))
	if err != nil {
		return "", nil, err
	}
	stop = func() error {
		if err := errors.Join(server.Stop(syscall.SIGINT), server.Err()); err != nil {
			return fmt.Errorf("the server: %w\n%s", err, &server.Log)
		}
		return nil
	}
	if url, err = server.WaitForURL(ctx); err != nil {
		return "", nil, errors.Join(err, stop())
	}
	return url, stop, nil
}
