// Package testenv keeps tests, demos and their child processes away from the databases, buckets and
// credentials that the user's shell exports. Importing it cleans the process's environment:
//
//	import _ "github.com/onceberg/onceberg/internal/testkit/testenv"
//
// Packages testproc and testdb already import it. Package testkit must not, because public packages
// depend on testkit, and their users need to keep their environment.
package testenv

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

var (
	// userSetting matches the variables to clear.
	userSetting = regexp.MustCompile(`^(` + strings.Join([]string{
		`(APP|CATALOG|CONFORM|LAKE|ONCEBERG)_.*`,       // our commands and examples
		`PG.*|(MARIADB|MYSQL)_.*`,                      // database drivers
		`(AWS|AZURE|GOOGLE)_.*|STORAGE_EMULATOR_HOST`,  // cloud SDKs
		`(GOICEBERG|OTEL|PYICEBERG)_.*|TRINO_URL`,      // Iceberg clients and telemetry
		`CDPATH|GOWORK|GIT_(DIR|INDEX_FILE|WORK_TREE)`, // these redirect cd, go and git
	}, "|") + `)$`)
	// testSetting matches the exceptions, which users set for the tests.
	testSetting = regexp.MustCompile(`^(CATALOG_TEST_DSN|ONCEBERG_SPEC_DIR|ONCEBERG_TEST_.*)$`)
)

func init() {
	if err := isolate(); err != nil {
		panic(fmt.Errorf("testenv: %w", err))
	}
}

func isolate() (err error) {
	overrides := map[string]string{
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_EC2_METADATA_DISABLED":   "true",
	}
	// Unlike Go, curl and Python send loopback requests to a proxy. Downloads may need that proxy,
	// so it stays.
	for name, otherCase := range map[string]string{"NO_PROXY": "no_proxy", "no_proxy": "NO_PROXY"} {
		if hosts := cmp.Or(os.Getenv(name), os.Getenv(otherCase)); hosts != "*" {
			overrides[name] = "127.0.0.1,localhost," + hosts
		}
	}

	// Clearing GOWORK enables our workspace, which rejects -mod=mod. The flag may come from
	// "go env -w", and an empty value selects the default.
	if os.Getenv("GOWORK") == "off" {
		flags, _ := exec.Command("go", "env", "GOFLAGS").Output() // without go, the flags don't matter
		overrides["GOFLAGS"] = strings.ReplaceAll(strings.TrimSpace(string(flags)), "-mod=mod", "-mod=")
	}

	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if userSetting.MatchString(name) && !testSetting.MatchString(name) {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	for name, value := range overrides {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}
