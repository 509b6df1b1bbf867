package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/conformance"
	"github.com/onceberg/onceberg/internal/config/durations"
)

const maxRestartOutput = 500 // bytes in an error

func newClusterCommand(exitCode *int) *cobra.Command {
	var cluster conformance.Cluster
	var restart string
	run := func(ctx context.Context, target conformance.Target, options conformance.Options) (*conformance.Report, error) {
		if restart != "" {
			cluster.Restart = func(ctx context.Context, node int) error { return runRestart(ctx, restart, node, cluster.Nodes[node]) }
		}
		return conformance.RunCluster(ctx, target, cluster, options)
	}
	command := suite{run, conformance.ClusterCases, conformance.WriteClusterCases}.newCommand(exitCode)
	command.Use = "cluster URL..."
	command.Short = "Test whether multiple nodes behave like one catalog, even during restarts"
	command.Long = "conform cluster sends requests to one node, then retries them and reads the results on others.\n" +
		"It checks that no acknowledged change is lost, nothing is applied twice, and no read is stale.\n\n" +
		"The --restart command runs in sh and must kill one node and restart it in the background.\n" +
		"CONFORM_NODE is the node's number, starting at 1, and CONFORM_NODE_URL is its URL.\n" +
		"A restart counts only if conform sees the node go down. The history case runs concurrent\n" +
		"clients while it restarts the nodes in turn.\n\n" + suiteHelp
	command.Example = "  conform cluster http://localhost:8181 http://localhost:8182 \\\n" +
		"    --restart 'docker restart -t 0 catalog-$CONFORM_NODE'"
	command.Args = func(_ *cobra.Command, args []string) error {
		if cluster.Nodes = args; len(args) == 0 {
			cluster.Nodes = strings.Fields(os.Getenv("CONFORM_URL"))
		}
		return nil
	}
	f := command.Flags()
	f.StringVar(&restart, "restart", "", "shell `command` that kills and restarts node $CONFORM_NODE")
	f.Var(durations.NewFlag(&cluster.RestartTimeout, conformance.DefaultRestartTimeout), "restart-timeout", "how long to wait for a restarted node")
	f.Var(durations.NewFlag(&cluster.Duration, conformance.DefaultClusterDuration), "duration", "minimum time to run the concurrent clients")
	command.Flag("duplicates").Usage = "number of concurrent clients"
	for _, name := range []string{"new-token", "second-token", "second-credential", "lifetime-wait", "pause", "parallel"} {
		command.Flag(name).Hidden = true
	}
	return command
}

// runRestart runs the --restart command for a node.
func runRestart(ctx context.Context, script string, node int, url string) error {
	// Use a file, because the new server inherits the output. With a pipe, Run would wait for the
	// server to exit, and the server would die with conform.
	output, err := os.CreateTemp("", "conform-restart-")
	if err != nil {
		return err
	}
	defer os.Remove(output.Name())
	defer output.Close()
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Env = append(os.Environ(), fmt.Sprint("CONFORM_NODE=", node+1), "CONFORM_NODE_URL="+url)
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Run(); err != nil {
		text, _ := os.ReadFile(output.Name()) // best effort
		return fmt.Errorf("--restart: %w: %s", cmp.Or(ctx.Err(), err), bytes.TrimSpace(text[max(0, len(text)-maxRestartOutput):]))
	}
	return nil
}
