package planning

import (
	"testing"
	"testing/synctest"
)

// A channel belongs to the call of synctest.Test that has created it, and any other use ends the process.
func TestPackedListsShareNoChannel(t *testing.T) {
	roundTrip := func(t *testing.T) {
		memory := &lease{cache: newCache(), capacity: testCapacity}
		defer memory.release()
		var list packed[string]
		_, err := memory.get(t.Context(), cacheKey{}, func(*item) error {
			if err := list.add(t.Context(), memory, new("a.parquet")); err != nil {
				return err
			}
			return list.flush(t.Context(), memory)
		})
		if err != nil {
			t.Fatal(err)
		}
		files := cursor[string]{list: &list}
		if got, _, err := files.get(0); got != "a.parquet" || err != nil {
			t.Errorf("got %q and %v, want a.parquet", got, err)
		}
	}
	synctest.Test(t, roundTrip)
	synctest.Test(t, roundTrip)
	roundTrip(t)
}
