package recovery

import "testing"

// Arrivals counts keys before authentication, so leftover entries would let anyone exhaust memory.
func TestCounterForgetsFinishedRequests(t *testing.T) {
	var requests counter[string]
	requests.add("key", 1)
	requests.add("key", -1)
	if len(requests.byID) != 0 {
		t.Errorf("counter holds %v, want no entries", requests.byID)
	}
}
