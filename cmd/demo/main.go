// Command demo shows why commits need idempotency keys. It generates handlers from the Iceberg spec
// and starts the server in examples/catalog. It then creates tables and commits to them, with and
// without a key, dropping the first response to each request; see demonstrateRetries.
//
// Run it from a checkout. It exits with status 1 if any step has an unexpected result.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() { os.Exit(run(os.Stdout)) }

func run(out io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	defer stop()
	err := runDemo(ctx, out)
	if ctx.Err() != nil {
		fmt.Fprintln(out, "\nInterrupted")
		return 1
	}
	if err != nil {
		fmt.Fprintf(out, "\nFAILED: %v\n", err)
		return 1
	}
	return 0
}

func runDemo(ctx context.Context, out io.Writer) error {
	dir, err := os.MkdirTemp("", "onceberg-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := buildServer(ctx, out, dir)
	if err != nil {
		return err
	}
	url, stop, err := startServer(ctx, binary, dir)
	if err != nil {
		return err
	}
	defer func() { _ = stop() }() // in case the demo fails
	fmt.Fprintf(out, "Server listening on %s, backed by SQLite\n", url)
	if err := demonstrateRetries(ctx, out, url); err != nil {
		return err
	}
	return stop()
}

// runStep runs a slow action and prints its name, duration and result.
func runStep(out io.Writer, name string, action func() (string, error)) error {
	fmt.Fprintf(out, "%s ... ", name)
	started := time.Now()
	result, err := action()
	fmt.Fprintf(out, "%.0f s\n", time.Since(started).Seconds())
	if err == nil && result != "" {
		fmt.Fprintf(out, "  %s\n", strings.TrimSpace(result))
	}
	return err
}
