package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
)

// Text prints a table of counts, followed by the skip reasons and the failures.
func Text(w io.Writer, suites []Suite) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "server\tsuite\ttests\trun\tpassed\tfailed\tskipped\ttime\t")
	for _, s := range suites {
		status := "ok"
		if !s.OK() {
			status = "FAILED"
		}
		fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%s\t%s\n", s.Server, s.Name, len(s.Tests), s.Run(),
			s.Count(Passed), s.Count(Failed), s.Count(Skipped), s.Took.Round(100*time.Millisecond), status)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	var b strings.Builder
	for _, s := range suites {
		printSkipped(&b, s)
	}
	for _, s := range suites {
		printFailures(&b, s)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// printSkipped prints a suite's skipped tests, grouped by reason.
func printSkipped(b *strings.Builder, s Suite) {
	var reasons []string
	names := map[string][]string{}
	for _, test := range s.With(Skipped) {
		if names[test.Detail] == nil {
			reasons = append(reasons, test.Detail)
		}
		names[test.Detail] = append(names[test.Detail], test.Name)
	}
	for _, reason := range reasons {
		fmt.Fprintf(b, "skipped, %s, %s: %s (%s)\n", s.Server, s.Name, strings.Join(names[reason], ", "), reason)
	}
}

func printFailures(b *strings.Builder, s Suite) {
	if s.Err != "" {
		fmt.Fprintf(b, "FAILED, %s, %s: %s\n", s.Server, s.Name, s.Err)
	}
	for _, test := range s.With(Failed) {
		fmt.Fprintf(b, "FAILED, %s, %s: %s\n", s.Server, s.Name, test.Name)
		for line := range strings.Lines(test.Detail) {
			fmt.Fprintf(b, "    %s\n", strings.TrimRight(line, "\n"))
		}
	}
}
