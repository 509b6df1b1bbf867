package testkit

import (
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// faultList tracks the faults that a test has injected into a proxy.
type faultList struct {
	mu     sync.Mutex
	faults []*expectedFault
}

type expectedFault struct {
	line     string // file:line where the test injected it
	happened atomic.Bool
}

// add registers a fault. It must be called directly from the proxy's exported method, because it
// records the position of that method's caller.
func (l *faultList) add() *expectedFault {
	_, file, line, _ := runtime.Caller(2)
	f := &expectedFault{line: fmt.Sprintf("%s:%d", filepath.Base(file), line)}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = append(l.faults, f)
	return f
}

// check reports an error for each fault that was never triggered, unless the test was skipped.
func (l *faultList) check(tb testing.TB) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.faults {
		if !f.happened.Load() && !tb.Skipped() {
			tb.Errorf("the fault injected at %s was never triggered", f.line)
		}
	}
}
