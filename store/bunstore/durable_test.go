package bunstore

import (
	"strconv"
	"testing"
)

func TestConfirmationCoversOnlyEarlierTransactions(t *testing.T) {
	t.Parallel()
	var c confirmations
	c.horizon.Store(100)
	for name, test := range map[string]struct {
		record row
		want   bool
	}{
		"written before the confirmation":          {record: row{Writer: 99, Horizon: 110}, want: true},
		"written after the confirmation":           {record: row{Writer: 100, Horizon: 110}},
		"written after a failover that reuses IDs": {record: row{Writer: 90, Horizon: 95}},
		"written after the IDs wrapped around":     {record: row{Writer: 99, Horizon: 1<<32 + 110}},
	} {
		if got := c.covers(&test.record); got != test.want {
			t.Errorf("%s: covers() = %t, want %t", name, got, test.want)
		}
	}
}

func TestOnlyRecentRecordsAreRemembered(t *testing.T) {
	t.Parallel()
	const total = 2*maxKnownRecords + 1
	var known knownRecords
	for i := range total {
		known.add(recordID{key: strconv.Itoa(i)})
	}
	for age, want := range map[int]bool{1: true, 8192: true, total: false} {
		record := &row{Key: strconv.Itoa(total - age), FinalizedAt: new(int64(1))}
		if got := known.has(record); got != want {
			t.Errorf("has(record %d from the end) = %t, want %t", age, got, want)
		}
	}
}
