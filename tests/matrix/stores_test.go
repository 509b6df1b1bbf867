package matrix

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/store/memory"
	"github.com/onceberg/onceberg/store/storetest"
)

// A setup's cells say something about real stores only if its store obeys the contract.

func TestMinimalStoreSatisfiesContract(t *testing.T) {
	storetest.Run(t, func(testing.TB) storetest.Instance {
		instance := newInstance()
		instance.Store = smallestStore{instance.Store, func() {}}
		return instance
	})
}

func TestTransactionalStoreSatisfiesContract(t *testing.T) {
	storetest.RunTransactional(t, func(testing.TB) storetest.Instance {
		instance := newInstance()
		instance.Store = &transactionalStore{Store: instance.Store, database: &database{records: instance.Store}, hasCrashed: func() bool { return false }}
		instance.Counter = &rowCounter{}
		return instance
	})
}

// newInstance returns a memory store with a manually advanced clock.
func newInstance() storetest.Instance {
	var elapsed atomic.Int64
	start := time.Now()
	now := func() time.Time { return start.Add(time.Duration(elapsed.Load())) }
	return storetest.Instance{
		Store: must(memory.New(memory.Options{Clock: now})), Now: now, Advance: func(d time.Duration) { elapsed.Add(int64(d)) },
	}
}

// rowCounter is a storetest.Counter whose rows commit or roll back with their transaction.
type rowCounter struct {
	mu   sync.Mutex
	rows []*countedRow
}

type countedRow struct {
	name        string
	tx          *transaction
	isCommitted atomic.Bool
}

func (c *rowCounter) Add(ctx context.Context, name string) error {
	r := &countedRow{name: name, tx: transactionOf(ctx)}
	r.tx.join(r.isCommitted.Store)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rows = append(c.rows, r)
	return nil
}

func (c *rowCounter) Count(ctx context.Context, name string) (n int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.rows {
		if r.name == name && (r.isCommitted.Load() || r.tx == transactionOf(ctx)) {
			n++
		}
	}
	return n, nil
}
