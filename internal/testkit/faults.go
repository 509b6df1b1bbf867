package testkit

import (
	"fmt"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// faultList has all faults that a test has set on a proxy.
type faultList struct {
	mu     sync.Mutex
	faults []*expectedFault
}

type expectedFault struct {
	line     string // of the test
	happened atomic.Bool
}

// add registers a fault. The exported method of the proxy calls it directly, so that it finds the line of the test.
func (l *faultList) add() *expectedFault {
	_, file, line, _ := runtime.Caller(2)
	f := &expectedFault{line: fmt.Sprintf("%s:%d", filepath.Base(file), line)}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.faults = append(l.faults, f)
	return f
}

// check fails the test for each fault that has not happened.
func (l *faultList) check(tb testing.TB) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.faults {
		if !f.happened.Load() && !tb.Skipped() {
			tb.Errorf("the fault of %s never happened", f.line)
		}
	}
}
