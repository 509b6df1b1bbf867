//go:build unix

package testproc

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// ReleaseSource returns a directory containing this project's source at an earlier commit. The path
// is stable, so later runs hit the build cache.
func ReleaseSource(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("testproc: %w", err)
	}
	dir := filepath.Join(cache, "onceberg", "releases", commit)
	const extract = `[ -d "$1" ] || { cd "$(git rev-parse --show-toplevel)"; mkdir -p "$1.$$"; git archive "$0" | tar -x -C "$1.$$"; mv "$1.$$" "$1"; }`
	if out, err := exec.Command("bash", "-eo", "pipefail", "-c", extract, commit, dir).CombinedOutput(); err != nil {
		return "", fmt.Errorf("testproc: extract %s: %w\n%s", commit, err, out)
	}
	return dir, nil
}
