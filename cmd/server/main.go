// Command server is an Iceberg REST catalog built on the generated handlers.
//
//	server [serve]           run the server
//	server config            print the configuration with secrets masked
//	server migrate           create or upgrade the database tables
//	server migrate --print   print the migration SQL
//	server release-claim     release the claim on a directory that a table no longer uses
//	server version           print the version
//
// Files named in the auth and tls settings are reloaded about two seconds after they change, or
// immediately on SIGHUP. On SIGINT or SIGTERM, the server drains in-flight requests and shuts down;
// a second signal stops it immediately.
//
// The exit code is 0 after a clean shutdown, 1 on failure, and 2 if the command line or
// configuration is invalid.
//
// Package settings loads the configuration, auth authenticates principals, catalog implements the
// operations, and runtime.Guard makes retries safe. Package internal/node wires them together and
// adds /healthz, /readyz and /metrics.
package main

import (
	"context"
	"io"
	"os"

	"github.com/onceberg/onceberg/cmd/server/internal/cli"
	"github.com/onceberg/onceberg/cmd/server/internal/node"
)

// release is the version of a release build, set with -ldflags "-X main.release=v1.2.3".
var release string

// timing supplies the server's clock. Only the chaos test changes it; see clock_chaos.go.
var timing = node.DefaultTiming()

func main() {
	os.Exit(runCommandLine(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

func runCommandLine(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return cli.Run(ctx, cli.Build{Release: release, Timing: timing}, args, stdin, stdout, stderr)
}
