package bunstore

import (
	"context"
	"database/sql"
	"sync"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

const (
	// maxKnownRecords is the capacity of each of the two generations in knownRecords, which
	// together take about 3 MB.
	maxKnownRecords = 8192
	// neighbourCount is how many records on each side of a key are confirmed along with it. Keys
	// sort by time, so these are the requests likely to be retried after the same outage.
	neighbourCount = 128
)

// recordID identifies a finalized record. finalizedAt is zero if this node committed it.
type recordID struct {
	key, owner  string
	finalizedAt int64
}

// knownRecords caches recent records that are known to be durable, so that replaying them needs no
// write.
type knownRecords struct {
	mu           sync.Mutex
	newer, older map[recordID]bool
}

func (k *knownRecords) add(records ...recordID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range records {
		if k.newer == nil || len(k.newer) >= maxKnownRecords {
			k.older = k.newer
			k.newer = map[recordID]bool{}
		}
		k.newer[id] = true
	}
}

func (k *knownRecords) has(r *row) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	has := func(finalizedAt int64) bool {
		id := recordID{r.Key, r.Owner, finalizedAt}
		return k.newer[id] || k.older[id]
	}
	if has(0) {
		return true
	}
	return r.FinalizedAt != nil && has(*r.FinalizedAt)
}

// noteDurable remembers a record whose commit the database confirmed to this node.
func (s *Store) noteDurable(key, owner string) {
	if s.statements.neighbours != "" {
		s.confirmations.known.add(recordID{key: key, owner: owner})
	}
}

// findNeighbours returns the finalized records on either side of key. They are already visible, so
// the next confirmed write proves them durable.
func (s *Store) findNeighbours(ctx context.Context, key string) (found []recordID, err error) {
	if s.statements.neighbours == "" {
		return nil, nil
	}
	a := &arguments{Key: key, Limit: neighbourCount}
	err = s.send(ctx, s.writer, s.statements.neighbours, a, func(conn sqlpool.Conn, st sqlpool.Statement) error {
		return s.pool.Query(ctx, conn, st, func(rows *sql.Rows) error {
			var id recordID
			var finalizedAt sql.NullInt64
			err := rows.Scan(&id.key, &id.owner, &finalizedAt)
			if id.finalizedAt = finalizedAt.Int64; id.finalizedAt != 0 {
				found = append(found, id)
			}
			return err
		})
	})
	return found, err
}
