package ci_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestReleaseNotes(t *testing.T) {
	c := newCheckout(t, "scripts/release-notes")
	c.write("CHANGELOG.md", "# Changelog\nIntroduction\n## Unreleased\nnext\n## 0.11\n\n## 0.10.1\n\n- one\n  patch\n- two\n\n"+
		"## 0.10 (abc)\n\n[a](docs/upgrade.md#engines) [c](#01) [d](https://example.com)\n\n## 0.1\n\nfirst\n")
	const files = "https://github.com/onceberg/onceberg/blob/v0.10.0/"
	for version, want := range map[string]string{
		"v0.1.0":  "first\n",
		"v0.10.0": "[a](" + files + "docs/upgrade.md#engines) [c](" + files + "CHANGELOG.md#01) [d](https://example.com)\n",
		"v0.10.1": "- one patch\n- two\n",
	} {
		notes := c.run("scripts/release-notes "+version, 0, "Apache Iceberg", "`onceberg_OS_ARCH.tar.gz`", version+"/docs/README.md#install")
		if _, got, _ := strings.Cut(notes, "\n## Changes\n\n"); got != want {
			t.Errorf("the notes for %s are %q, want %q", version, got, want)
		}
	}
	c.run("scripts/release-notes v0.11.0", 1, `no entries under "## 0.11"`)
	c.run("scripts/release-notes v0.12.0", 1, `no entries under "## 0.12"`)
	c.run("scripts/release-notes 0.10", 1, `invalid version "0.10"`)
}

func TestShippedGoIsScanned(t *testing.T) {
	shipped := regexp.MustCompile(`go-version: (\S+)\.x`).FindStringSubmatch(read(t, root, ".github/workflows/release.yml"))[1]
	for file, want := range map[string]string{
		".github/workflows/test.yml": "go-version: " + shipped + ".x",
		"go.mod":                     "\ngo " + shipped + ".",
		"deploy/Dockerfile":          "FROM golang:" + shipped + "-",
		"docs/tasks/deploy.md":       "FROM golang:" + shipped + " ",
		"deploy/conform/Dockerfile":  "FROM golang:" + shipped + "-",
	} {
		if !strings.Contains(read(t, root, file), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}

func TestImageVersionAtServerTag(t *testing.T) {
	c := newCheckout(t)
	c.stub("bin/git", "echo cmd/server/v1.2.0")
	for _, file := range []string{"deploy/Dockerfile", "deploy/conform/Dockerfile", "docs/server/README.md"} {
		argument := regexp.MustCompile(`VERSION=\$\(.*\)`).FindString(read(t, root, file))
		c.run("echo "+argument, 0, "VERSION=v1.2.0\n")
	}
}
