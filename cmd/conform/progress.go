package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

// progressInterval is the minimum time between two progress messages in a log.
const progressInterval = 10 * time.Second

// progressParts limits the messages in a log: each part of the cases gets at most one, and the last part none.
const progressParts = 5

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// newProgress returns a function for Options.OnResult. On a terminal, it rewrites one line after each case, and erases it
// at the end. Otherwise it writes a new line from time to time.
func newProgress(w io.Writer, terminal bool) func(r conformance.Result, done, total int) {
	started, next, failed, parts := time.Now(), progressInterval, 0, 0
	return func(r conformance.Result, done, total int) {
		if r.FailsRun() {
			failed++
		}
		line := fmt.Sprintf("conform: %d of %d cases, %d failed", done, total, failed)
		switch passed := time.Since(started); {
		case terminal && done == total:
			fmt.Fprintf(w, "\r%*s\r", len(line), "")
		case terminal:
			fmt.Fprint(w, "\r"+line)
		case passed >= next && done < total && done*progressParts/total > parts:
			next, parts = passed+progressInterval, done*progressParts/total
			fmt.Fprintf(w, "%s, after %v\n", line, passed.Truncate(time.Second))
		}
	}
}
