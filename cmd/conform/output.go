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

// validateFiles checks that no two reports are written to the same file.
func (s *settings) validateFiles() error {
	flags := map[string]string{}
	for _, f := range []struct{ flag, file string }{{"--json", s.json}, {"--junit", s.junit}, {"--html", s.html}} {
		name := filepath.Clean(f.file)
		if f.file != "" && flags[name] != "" {
			return fmt.Errorf("%s and %s write to the same file %s", flags[name], f.flag, f.file)
		}
		flags[name] = f.flag
	}
	return nil
}

// createDirectories creates the missing directories of the output files. Call it before the run, so
// that a bad path doesn't waste one.
func (s *settings) createDirectories() error {
	files := map[string]string{"--json": s.json, "--junit": s.junit, "--html": s.html, "--markdown": s.ci.markdown}
	if s.ci.writeBaseline {
		files["--baseline"] = s.ci.baseline
	}
	for flag, file := range files {
		directory, _ := filepath.Split(file)
		if err := os.MkdirAll(cmp.Or(directory, "."), 0o777); err != nil {
			return fmt.Errorf("%s: %w", flag, err)
		}
	}
	return nil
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
