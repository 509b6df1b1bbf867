package largetable_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

// Each decoding allocates memory for each snapshot, so the allocations count the decodings on a machine of any speed.
func TestEachLoadIsDecodedOnce(t *testing.T) {
	metadata := metadataWith(2_500)
	once := testing.AllocsPerRun(1, func() { must(commitcheck.Check([]byte(loser), metadata)) })
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			loads := 1
			if s.name == "guard/repetition" { // a load inside the open request cannot prove a success
				loads = 2
			}
			decodings := int(testing.AllocsPerRun(1, s.prepare(t, metadata)) / once)
			if decodings > loads {
				t.Errorf("the metadata was decoded %d times for %d loads", decodings, loads)
			}
		})
	}
}
