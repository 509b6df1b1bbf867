package storetest_test

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/storetest"
)

// brokenVariable is the environment variable that names a broken store for TestReference to test
// instead of the reference.
const brokenVariable = "STORETEST_BROKEN"

func TestReference(t *testing.T) {
	t.Parallel()
	storetest.Run(t, openReference)
	storetest.RunTransactional(t, openReference)
}

// TestBrokenStores runs one test on each broken store, in a separate process because the test must
// fail.
func TestBrokenStores(t *testing.T) {
	t.Parallel()
	for name := range brokenStores {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pattern := "^TestReference$/^" + strings.ReplaceAll(name, "/", "$/^") + "$"
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run", pattern)
			cmd.Env = append(os.Environ(), brokenVariable+"="+name)
			output, err := cmd.CombinedOutput()
			if err == nil || !strings.Contains(string(output), "--- FAIL: TestReference/"+name) {
				t.Fatalf("the suite returned %v on a broken store, want subtest %q to fail:\n%s", err, name, output)
			}
		})
	}
}

func openReference(tb testing.TB) storetest.Instance {
	tb.Helper()
	clock := &clock{now: time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)}
	records, err := memory.New(memory.Options{Clock: clock.Now})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { records.Close() })
	r := &reference{Store: records, rows: map[string]int{}}
	instance := storetest.Instance{Store: r, Advance: clock.Advance, Now: clock.Now, Counter: r}
	if name := os.Getenv(brokenVariable); name != "" {
		broken, ok := brokenStores[name]
		if !ok {
			tb.Fatalf("%s: unknown broken store %q", brokenVariable, name)
		}
		broken.reference = r
		instance.Store = &broken
	}
	return instance
}

// clock is a clock that only Advance moves.
type clock struct {
	mu  sync.Mutex
	now time.Time
}

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

func (c *clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}
