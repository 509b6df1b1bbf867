package pattern

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyRunningTimeCounts(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		every        int // runes
		delay        time.Duration
		wantExceeded bool
	}{
		"paused": {50_000, time.Minute, false},
		"slow":   {50, 250 * time.Microsecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &timedReader{pattern: &Linear{size: 500}, text: make([]byte, 1_000_000), lapStart: time.Since(epoch)}
			for n := 1; ; n++ {
				if _, _, err := r.ReadRune(); err != nil {
					break
				}
				if n%test.every == 0 {
					<-time.After(test.delay)
				}
			}
			if got := r.spent.IsExceeded(); got != test.wantExceeded {
				t.Errorf("%s: IsExceeded() = %t, want %t", name, got, test.wantExceeded)
			}
		})
	}
}
