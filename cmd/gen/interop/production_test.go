//go:build interop

package interop_test

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/keycloak"
	"github.com/onceberg/onceberg/internal/testkit/minioproc"
	"github.com/onceberg/onceberg/internal/testkit/production"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var programs = flag.String("programs", "", "absolute path of a folder with the programs server and proxy for TestProduction; by default it builds them")

// TestProduction runs engines through restarts of the catalog server and of the starter. The two
// share Keycloak, which starts slowly.
func TestProduction(t *testing.T) {
	interop.SkipIfShort(t) // make production runs it
	common := production.Deployment{Keycloak: production.StartKeycloak(t), Proxy: findBinary(t, "proxy")}
	t.Run("server", func(t *testing.T) { production.Run(t, withCatalogServer(t, common)) })
	t.Run("starter", func(t *testing.T) { production.Run(t, withStarter(t, common)) })
}

func findBinary(t *testing.T, name string) string {
	if *programs != "" {
		return filepath.Join(*programs, name)
	}
	return testproc.Program(name)(t)
}

// withCatalogServer completes a deployment with cmd/server, using its default timeouts.
func withCatalogServer(t *testing.T, d production.Deployment) production.Deployment {
	server := findBinary(t, "server")
	rules := filepath.Join(t.TempDir(), "rules.yaml")
	writeFile(t, rules, `rules: [{principal: "*", actions: ["*"], namespace: "**"}]`)
	command := func(name string, at production.Addresses) *exec.Cmd {
		cmd := interop.ServerCommand(t, server, name, "--listen=127.0.0.1:0", "--idempotency.enabled", "--auth.rules-file="+rules,
			"--catalog.dsn="+at.DSN, "--catalog.warehouse=s3://lake/warehouse",
			"--catalog.vending.role=arn:aws:iam::123456789012:role/tables", "--catalog.vending.client-endpoint="+at.EngineStorage,
			fmt.Sprintf("--catalog.io=s3.endpoint=%s,s3.region=%s,s3.access-key-id=%s,s3.secret-access-key=%s",
				at.Storage, minioproc.Region, minioproc.AccessKey, minioproc.SecretKey))
		cmd.Args = append(cmd.Args, d.Keycloak.ServerFlags()...)
		cmd.Dir = t.TempDir()
		return cmd
	}
	d.MinIO = minioproc.Start(t)
	callS3(t, "PUT", d.MinIO+"/lake")
	d.VendsCredentials = true
	d.Migrate = func(at production.Addresses) { testproc.Output(t, command("migrate", at)) }
	d.Node = func(at production.Addresses) *exec.Cmd { return command("serve", at) }
	return d
}

// withStarter completes a deployment with the server from bucketPage, plus token verification.
func withStarter(t *testing.T, d production.Deployment) production.Deployment {
	p := buildBucketProject(t)
	writeFile(t, filepath.Join(p.reader.Folder, "auth.go"), readFile(t, "testdata/auth.go"))
	p.reader.Run("go mod tidy\n")
	binary := testproc.Build(t, p.reader.Folder, ".")
	key := d.Keycloak.PublicKey(t)
	d.MinIO = p.minio
	d.Node = func(at production.Addresses) *exec.Cmd {
		return p.command(t, binary, "CATALOG_DSN="+at.DSN, "AWS_ENDPOINT_URL="+at.Storage,
			"TOKEN_ISSUER="+d.Keycloak.Issuer(), "TOKEN_AUDIENCE="+keycloak.Audience, "TOKEN_KEY="+key)
	}
	return d
}
