// Command server is an Iceberg REST catalog that uses the generated handlers.
//
//	server [serve]           run the server
//	server config            print the configuration with masked secrets
//	server migrate           create or update the tables in the databases
//	server migrate --print   print the SQL of the migrations
//	server version           print the version
//
// Package settings reads the configuration, auth authenticates principals, catalog
// implements the operations, and runtime.Guard makes retries safe. Package internal/node
// connects them, and adds /healthz, /readyz and /metrics.
//
// Changed files with tokens, clients, rules and the certificate take effect after about two
// seconds, or at once after SIGHUP. SIGINT and SIGTERM stop the server after the running
// requests; a second signal stops it at once.
//
// The exit status is 0 after a normal stop, 1 after a failure, and 2 for an invalid command
// line or configuration.
package main

import (
	"context"
	"io"
	"os"

	"github.com/onceberg/onceberg/cmd/server/internal/cli"
	"github.com/onceberg/onceberg/cmd/server/internal/node"
)

// release is the version of a release build, such as v1.2.3. The build sets it with -ldflags
// "-X main.release=v1.2.3".
var release string

// timing has the clock of the server. Only the chaos test changes it; see clock_chaos.go.
var timing = node.DefaultTiming()

func main() {
	os.Exit(runCommandLine(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

func runCommandLine(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return cli.Run(ctx, cli.Build{Release: release, Timing: timing}, args, stdin, stdout, stderr)
}
