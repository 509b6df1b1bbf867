package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/cmd/gen/internal/starter"
	"github.com/onceberg/onceberg/generator"
)

func newInitCommand() *cobra.Command {
	var options starter.Options
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create an Iceberg catalog server, or add onceberg to an existing server",
		Long: "In a directory without Go code, init writes a catalog server with namespaces, tables and\n" +
			"views. In a directory with Go code, it prints the lines to add to your server.\n\n" +
			"With --generate, it writes only the spec, the settings, the generated package and its\n" +
			"go:generate directive. Next to existing Go code, --spec or an existing configuration\n" +
			"implies --generate. \"gen stubs\" then writes methods for you to fill in.\n\n" +
			"--generate also accepts a non-Iceberg API's spec, which gets none of Iceberg's settings.\n\n" +
			"In a new project, init copies the file that --spec names, and gen then reads the copy. A\n" +
			"spec that refers to other files is read in place, and so is a non-Iceberg API's spec\n" +
			"that is inside the module.\n\n" +
			"To choose the module name, run \"go mod init\" first. If the directory or a parent has a\n" +
			"go.mod, the server joins that module. init adds onceberg to go.mod, and updates go.sum\n" +
			"and vendor. It lists the direct requirements and tools whose versions change, but not\n" +
			"indirect ones. In a workspace, it adds the module to go.work unless GOWORK is off.\n" +
			"All modules there share one onceberg, so init may upgrade their dependencies too.\n\n" +
			"An existing onceberg.yaml is extended with the settings that the server needs. Your\n" +
			"other files are kept, except that --spec replaces your copy of Iceberg's spec; if you\n" +
			"edited that copy, it is saved with an .old suffix. If init fails or is interrupted, it\n" +
			"restores all files.\n\n" +
			"If gen was built from a clone of onceberg, go.mod gets a replace directive pointing to\n" +
			"the clone. Run \"gen vendor\" to make the module build on other machines.",
		Example: "  gen init --dir catalog-server && cd catalog-server && go run .\n" +
			"  gen init --generate",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q; name the project's directory with --dir, or a spec with --spec", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return runInit(cmd, options) },
	}
	cmd.Flags().StringVar(&options.Folder, "dir", ".", "server directory")
	cmd.Flags().StringVar(&options.Router, "router", "",
		"echo, echo5, or http for net/http (default: taken from "+generator.ConfigFile+" or existing code, otherwise echo)")
	cmd.Flags().StringVar(&options.Spec, "spec", "",
		"Iceberg's spec, 1.11.0 or later, or with --generate a non-Iceberg API's (default: the bundled spec)")
	cmd.Flags().BoolVar(&options.Generate, "generate", false,
		"write the generated package without a server, in an empty directory or next to existing code")
	showOnlySharedFlags(cmd)
	return cmd
}

func runInit(cmd *cobra.Command, options starter.Options) error {
	if err := rejectSharedFlags(cmd); err != nil {
		return fmt.Errorf("%w; change %s afterwards", err, generator.ConfigFile)
	}
	project, err := starter.Plan(cmd.Context(), options)
	if err != nil {
		return err
	}
	above := findParentProject(options.Folder)
	ctx, stop := moduleChangeContext(cmd)
	defer stop()
	// Buffer the generator's output, because a later step may still roll back the files it
	// mentions.
	var summary, warnings strings.Builder
	err = project.Write(ctx, func() error { return generateHandlers(ctx, project.ConfigFile, &summary, &warnings) })
	if err != nil {
		return err
	}
	fmt.Fprint(cmd.OutOrStdout(), &summary)
	fmt.Fprint(cmd.ErrOrStderr(), &warnings)
	if above != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "gen: note: this is a separate project from %s; to use those settings, run init with --dir %s\n",
			filepath.Join(above, generator.ConfigFile), above)
	}
	fmt.Fprint(cmd.OutOrStdout(), project.DescribeSpecCopy(options.Spec), project.NextSteps, project.DescribeModule())
	return nil
}

// moduleChangeContext returns the context for a command that changes a module. It prints progress
// to standard error, and a stop signal cancels it so that the command can restore the files.
func moduleChangeContext(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	// By default, printing to a closed pipe would kill gen halfway through the change.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	return signal.NotifyContext(starter.WithProgress(cmd.Context(), cmd.ErrOrStderr()), stopSignals...)
}

// generateHandlers runs "gen generate" with the given configuration file.
func generateHandlers(ctx context.Context, configFile string, stdout, stderr io.Writer) error {
	generate := newGenerateCommand(&config{file: configFile})
	generate.SetArgs([]string{})
	generate.SetOut(stdout)
	generate.SetErr(stderr)
	generate.SilenceErrors = true
	generate.SilenceUsage = true
	return generate.ExecuteContext(ctx)
}
