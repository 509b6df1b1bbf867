package sqlpool

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// commitGroup implements group commit for SQLite. Calls queue for the write lock, and one caller
// commits them all in a single transaction, so that they share its page writes and its fsync.
type commitGroup struct {
	mu      sync.Mutex
	waiting []*groupMember
	leader  chan struct{} // semaphore held by the caller that is committing
}

type groupMember struct {
	changes []Change
	calls   []call // one per change
	durable bool
	result  chan error
}

func (g *commitGroup) join(m *groupMember) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader == nil {
		g.leader = make(chan struct{}, 1)
	}
	g.waiting = append(g.waiting, m)
}

// leave withdraws m from the group and returns an error wrapping cause. If m's transaction has
// already begun, leave waits for its result instead.
func (g *commitGroup) leave(m *groupMember, cause error) error {
	g.mu.Lock()
	if i := slices.Index(g.waiting, m); i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
		m.result <- fmt.Errorf("%w: %w", sqldialect.ErrNoConnection, cause)
	}
	g.mu.Unlock()
	return <-m.result // the busy timeout limits the wait
}

func (g *commitGroup) takeAll() (members []*groupMember) {
	g.mu.Lock()
	defer g.mu.Unlock()
	members, g.waiting = g.waiting, nil
	return members
}

// CommitWithoutSync is like Commit, for any SQLite change that can safely be lost in a power
// failure. The change is visible to other processes when the call returns.
func (p *Pool) CommitWithoutSync(ctx context.Context, change Change) error {
	return p.commitInGroup(ctx, false, []Change{change})
}

func (p *Pool) commitInGroup(ctx context.Context, durable bool, changes []Change) error {
	m := &groupMember{changes: changes, durable: durable, result: make(chan error, 1)}
	for _, change := range changes {
		c, err := p.newCall(ctx, p.DB.DB, change.Statement)
		if err != nil {
			return err
		}
		m.calls = append(m.calls, c)
	}
	p.group.join(m)
	select {
	case err := <-m.result:
		return err
	case <-ctx.Done():
		return p.group.leave(m, ctx.Err())
	case p.group.leader <- struct{}{}:
		defer func() { <-p.group.leader }()
	}
	if len(m.result) > 0 {
		return <-m.result
	}
	conn, err := p.DB.DB.Conn(ctx)
	if err != nil {
		return p.group.leave(m, err)
	}
	defer conn.Close()
	p.Yield()
	p.commitMembers(context.WithoutCancel(ctx), conn, p.group.takeAll())
	return <-m.result
}

// commitMembers commits the group and sends each member its result. If one member fails, the rest
// are retried without it.
func (p *Pool) commitMembers(ctx context.Context, conn *sql.Conn, members []*groupMember) {
	if !slices.ContainsFunc(members, func(m *groupMember) bool { return m.durable }) {
		defer disableSync(ctx, conn)()
	}
	for len(members) > 0 {
		failed, err := p.tryCommit(ctx, conn, members)
		members = slices.DeleteFunc(members, func(m *groupMember) bool {
			if failed != nil && m != failed {
				return false
			}
			m.result <- err
			return true
		})
	}
}

// tryCommit runs one transaction. If failed is nil, the result applies to all members.
func (p *Pool) tryCommit(ctx context.Context, conn *sql.Conn, members []*groupMember) (failed *groupMember, _ error) {
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback() }()
	for _, m := range members {
		for i, c := range m.calls {
			if err := m.changes[i].check(c.execIn(ctx, tx)); p.Dialect.IsTransient(err) {
				return nil, err
			} else if err != nil {
				return m, err
			}
		}
	}
	if err = tx.Commit(); err == nil {
		return nil, nil
	}
	p.Dialect.RollBackAfterFailedCommit(ctx, conn)
	if !p.Dialect.IsRolledBack(err) {
		err = fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return nil, err
}

func (c call) execIn(ctx context.Context, tx *sql.Tx) (sql.Result, error) {
	if c.prepared == nil {
		return tx.ExecContext(ctx, c.text, c.args...)
	}
	prepared := tx.StmtContext(ctx, c.prepared)
	defer prepared.Close()
	return prepared.ExecContext(ctx, c.args...)
}

// disableSync stops conn from syncing to disk on commit, if it is in WAL mode, where that is safe.
// Errors are ignored because they only make the commit slower.
func disableSync(ctx context.Context, conn *sql.Conn) (restore func()) {
	const normal = 1
	var journal string
	var level int
	_ = conn.QueryRowContext(ctx, "PRAGMA journal_mode").Scan(&journal)
	_ = conn.QueryRowContext(ctx, "PRAGMA synchronous").Scan(&level)
	if journal != "wal" || level <= normal {
		return func() {}
	}
	_, _ = conn.ExecContext(ctx, fmt.Sprint("PRAGMA synchronous = ", normal))
	return func() {
		if _, err := conn.ExecContext(ctx, fmt.Sprint("PRAGMA synchronous = ", level)); err != nil {
			Discard(conn)
		}
	}
}
