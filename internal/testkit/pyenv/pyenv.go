// Package pyenv creates Python virtual environments for tests.
package pyenv

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Prepare installs a requirements file into a virtual environment and returns the path of its
// interpreter. The environment is kept in the user's cache directory for later runs.
func Prepare(ctx context.Context, requirements string) (string, error) {
	requirements, err := filepath.Abs(requirements)
	if err != nil {
		return "", err
	}
	text, err := os.ReadFile(requirements)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	home := filepath.Join(cache, "onceberg", fmt.Sprintf("interop-python-%x", sha256.Sum256(text))[:32])
	python := filepath.Join(home, "bin", "python")
	if _, err := os.Stat(python); err == nil {
		return python, nil
	}
	if err := os.MkdirAll(filepath.Dir(home), 0o755); err != nil {
		return "", err
	}
	return python, install(ctx, home, requirements)
}

// install builds the environment in a temporary directory, then renames it to home.
func install(ctx context.Context, home, requirements string) error {
	draft, err := os.MkdirTemp(filepath.Dir(home), "draft-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(draft)
	if output, err := exec.CommandContext(ctx, "python3", "-m", "venv", draft).CombinedOutput(); err != nil {
		return fmt.Errorf("create a Python environment, which needs python3 with venv: %w\n%s", err, output)
	}
	pip := exec.CommandContext(ctx, filepath.Join(draft, "bin", "python"), "-m", "pip", "install", "-q", "-r", requirements)
	if output, err := pip.CombinedOutput(); err != nil {
		return fmt.Errorf("pip: %w\n%s", err, output)
	}
	return os.Rename(draft, home)
}
