package residual

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dlclark/regexp2/v2"

	"github.com/onceberg/onceberg/internal/wire/pattern"
)

func TestBacktrackingStartsOverAfterAPause(t *testing.T) {
	t.Parallel()
	var spent pattern.Spent
	spent.Add(0, spent.Left(0)-time.Millisecond)
	readings := []time.Duration{0, 0, 0, time.Second} // the first run never gets a core
	clock := func() (now time.Duration) {
		now, readings = readings[0], readings[1:]
		return now
	}
	endless := regexp2.MustCompile(`^(?!x)(a|aa)+\1$`, regexp2.ECMAScript)
	for range 2 { // the second match must not start
		_, err := backtrack(endless, strings.Repeat("a", 90)+"!", &spent, clock)
		if !errors.Is(err, regexp2.ErrMatchTimeout) || len(readings) > 0 {
			t.Errorf("backtrack returned %v before the clock read %v, want a timeout after two runs", err, readings)
		}
	}
}
