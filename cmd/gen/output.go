package main

import (
	"fmt"
	"html"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/onceberg/onceberg/generator/report"
)

func writeResult(cmd *cobra.Command, format string, result interface{ WriteText(io.Writer) error }) error {
	switch format {
	case "text":
		return result.WriteText(cmd.OutOrStdout())
	case "json":
		return report.WriteJSON(cmd.OutOrStdout(), result)
	case "html": // deprecated, so omitted from the help
		var text strings.Builder
		if err := result.WriteText(&text); err != nil {
			return err
		}
		const page = "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<title>%s</title>\n<pre>%s</pre>\n</html>\n"
		_, err := fmt.Fprintf(cmd.OutOrStdout(), page, cmd.CommandPath(), html.EscapeString(text.String()))
		return err
	}
	return fmt.Errorf("--format: %q is not text or json", format)
}
