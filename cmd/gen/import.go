package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

func newCopyWithoutDescriptionsCommand() *cobra.Command {
	var from, out, source string
	cmd := &cobra.Command{
		Use:   "import --from FILE --source URL",
		Short: "Copy a spec without its descriptions and examples",
		Long: "import copies the interface that a spec defines: paths, operations, parameters,\n" +
			"schemas, statuses, media types and security. It leaves out descriptions, summaries,\n" +
			"examples, comments and extensions, and bundles a multi-file spec into one file.",
		Example: "  gen import --from rest-catalog-open-api.yaml \\\n" +
			"      --source https://github.com/apache/iceberg/blob/ce1ce419f9/open-api/rest-catalog-open-api.yaml",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return importSpec(cmd, from, out, source) },
	}
	cmd.Flags().StringVar(&from, "from", "", "the spec to copy; - reads standard input")
	cmd.Flags().StringVar(&source, "source", "", "origin of the spec, recorded in the copy's header")
	cmd.Flags().StringVar(&out, "out", "spec/rest-catalog-open-api.yaml", "the file to write; - writes standard output")
	showOnlySharedFlags(cmd)
	for _, name := range []string{"from", "source"} {
		if err := cmd.MarkFlagRequired(name); err != nil {
			panic(err) // the flag exists
		}
	}
	return cmd
}

// importSpec copies the spec at from to out, without its descriptions.
func importSpec(cmd *cobra.Command, from, out, source string) error {
	if err := rejectSharedFlags(cmd); err != nil {
		return err
	}
	text, err := generator.ReadSpec(from, cmd.InOrStdin())
	if err != nil {
		return err
	}
	if err := checkImportOutput(cmd, from, text, out); err != nil {
		return err
	}
	_, warnings, _ := document.Load(from, text) // the next call reports any error
	text, err = generator.CopyWithoutDescriptions(from, text, source)
	if err != nil {
		return err
	}
	for _, warning := range warnings { // the copy may no longer show what a conversion changed
		warnf(cmd.ErrOrStderr(), "%v", warning)
	}
	if out == "-" {
		_, err = cmd.OutOrStdout().Write(text)
		return err
	}
	if err := os.MkdirAll(filepath.Dir(out), 0o755); err != nil {
		return err
	}
	return textfile.Replace(out, text)
}

// checkImportOutput returns an error if out is one of the spec's own files.
func checkImportOutput(cmd *cobra.Command, from string, text []byte, out string) error {
	output, err := os.Stat(out)
	if err != nil || !output.Mode().IsRegular() {
		return nil //nolint:nilerr // there is nothing to lose
	}
	d, _, err := document.Load(from, text)
	if err == nil {
		err = d.Check()
	}
	if err != nil {
		return err
	}
	for _, name := range d.Files {
		input, _ := os.Stat(name) // SameFile is false for nil
		if stdin, ok := cmd.InOrStdin().(*os.File); ok && name == "-" {
			input, _ = stdin.Stat()
		}
		if os.SameFile(input, output) {
			return fmt.Errorf("%s is part of the input, and would lose its descriptions; choose another file with --out", out)
		}
	}
	return nil
}
