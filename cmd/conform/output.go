package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/onceberg/onceberg/conformance"
)

// prepareFiles creates the missing directories of the output files, and checks that no report
// overwrites another one or the baseline. Call it before the run, so that a bad path doesn't waste
// one.
func (s *settings) prepareFiles() error {
	files := []struct {
		flag, name string
		isDocument bool // can't be parsed if another document follows it in a stream
	}{
		{"--json", s.json, true},
		{"--junit", s.junit, true},
		{"--html", s.html, true},
		{"--markdown", s.ci.markdown, false},
		{"--baseline", s.ci.baseline, false},
	}
	for i, f := range files {
		if f.name == "" {
			continue
		}
		if err := os.MkdirAll(directoryOf(f.name), 0o777); err != nil {
			return fmt.Errorf("%s: %w", f.flag, err)
		}
		for _, other := range files[:i] {
			sharesStream := f.isDocument && f.name == other.name
			isOtherFile := other.name != "" && (other.name != "-" || !other.isDocument)
			if sharesStream || isOtherFile && overwrites(f.name, other.name) {
				return fmt.Errorf("%s and %s name the same file %s", other.flag, f.flag, f.name)
			}
		}
	}
	return nil
}

// directoryOf is like filepath.Dir, but keeps "..", whose meaning depends on symbolic links.
func directoryOf(name string) string {
	directory, _ := filepath.Split(name)
	return cmp.Or(directory, ".")
}

// overwrites reports whether a and b name the same regular file, which need not exist yet.
func overwrites(a, b string) bool {
	if info, err := os.Stat(a); err == nil {
		return info.Mode().IsRegular() && isSameFile(a, b)
	}
	return filepath.Base(a) == filepath.Base(b) && isSameFile(directoryOf(a), directoryOf(b))
}

func isSameFile(a, b string) bool {
	first, _ := os.Stat(a) // SameFile is false for a missing file
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}

// report is a conformance.Report or a conformance.EngineReport.
type report interface {
	WriteJSON(w io.Writer) error
	WriteJUnit(w io.Writer) error
	WriteHTML(w io.Writer) error
}

// writeReport writes the text report and any reports requested with --json, --junit or --html.
// One that fails doesn't prevent the others.
func (s *settings) writeReport(report report, writeText func(io.Writer) error, stdout, stderr io.Writer) error {
	var problems []error
	textOutput := stdout
	for _, f := range []struct {
		flag, file string
		write      func(io.Writer) error
	}{
		{"--json", s.json, report.WriteJSON}, {"--junit", s.junit, report.WriteJUnit}, {"--html", s.html, report.WriteHTML},
	} {
		var err error
		switch f.file {
		case "":
			continue
		case "-":
			err, textOutput = f.write(stdout), stderr
		default:
			err = writeFile(f.file, f.write)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", f.flag, err))
		}
	}
	problems = append(problems, writeText(textOutput))
	return errors.Join(problems...)
}

// writeFiles writes the baseline, Markdown summary and annotations, as requested by the flags.
func (s *ciSettings) writeFiles(b conformance.Baseline, r *conformance.Report, stderr io.Writer) error {
	var problems []error
	if s.writeBaseline {
		if err := s.updateBaseline(b, r, stderr); err != nil {
			problems = append(problems, fmt.Errorf("--baseline: %w", err))
		}
	}
	if s.markdown != "" {
		if err := writeFile(s.markdown, r.WriteMarkdown); err != nil {
			problems = append(problems, fmt.Errorf("--markdown: %w", err))
		}
	}
	if s.annotations {
		problems = append(problems, r.WriteAnnotations(stderr))
	}
	return errors.Join(problems...)
}

func writeFile(name string, write func(io.Writer) error) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}
