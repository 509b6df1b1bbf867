package sqltx

import "testing"

// The ID is parsed from runtime.Stack, whose format is not a stable API.
func TestGoroutinesHaveDistinctIDs(t *testing.T) {
	other := make(chan goroutineID)
	go func() { other <- currentGoroutine() }()
	first, again, theirs := currentGoroutine(), currentGoroutine(), <-other
	if first == 0 || theirs == 0 || first != again || first == theirs {
		t.Errorf("this goroutine has IDs %d and %d, and another has %d", first, again, theirs)
	}
}
