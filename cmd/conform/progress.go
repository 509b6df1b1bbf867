package main

import (
	"fmt"
	"io"
	"os"
	"path"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

const (
	// progressInterval is how often a terminal is updated when no case finishes.
	progressInterval = 15 * time.Second
	// logInterval is longer, because lines in a log aren't erased before the report.
	logInterval = time.Minute
)

// lateRetry is the case that waits for the end of the run.
const lateRetry = "late-retry"

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// progress displays the progress of a run. On a terminal, it rewrites a single line after each case
// and erases it at the end. Otherwise it prints a line at the start, after progressInterval, and
// then every logInterval.
type progress struct {
	w          io.Writer
	isTerminal bool

	mu                  sync.Mutex
	started             time.Time
	timer               *time.Timer // nil before the start and after the end
	done, failed, total int
	late                int // unfinished late-retry cases
	width               int // of the longest line on the terminal
}

// start implements Options.OnStart.
func (p *progress) start(cases []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total = len(cases)
	for _, name := range cases {
		if path.Base(name) == lateRetry {
			p.late++
		}
	}
	p.started = time.Now()
	p.timer = time.AfterFunc(progressInterval, p.tick)
	p.show()
}

func (p *progress) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil {
		return
	}
	p.show()
	if p.isTerminal {
		p.timer.Reset(progressInterval)
	} else {
		p.timer.Reset(logInterval)
	}
}

// add implements Options.OnResult.
func (p *progress) add(r conformance.Result, done, total int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done = done
	p.total = total
	if r.Case == lateRetry {
		p.late--
	}
	if r.FailsRun() {
		p.failed++
	}
	if p.isTerminal {
		p.show()
	}
}

func (p *progress) show() {
	line := fmt.Sprintf("conform: %d of %d cases, %d failed", p.done, p.total, p.failed)
	if passed := time.Since(p.started).Truncate(time.Second); passed > 0 {
		line += fmt.Sprint(", after ", passed)
	}
	if p.late > 0 && p.done+p.late == p.total {
		line += "; waiting for --pause"
	}
	if !p.isTerminal {
		fmt.Fprintln(p.w, line)
		return
	}
	p.width = max(p.width, len(line))
	fmt.Fprintf(p.w, "\r%-*s", p.width, line)
}

// stop ends the updates and erases the line on a terminal.
func (p *progress) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil {
		return
	}
	p.timer.Stop()
	p.timer = nil
	if p.isTerminal {
		fmt.Fprintf(p.w, "\r%*s\r", p.width, "")
	}
}
