package matrix

import (
	"context"
	"net/http"
	"sync/atomic"
)

// This file models the database/sql transaction that application middleware opens for every
// request, including reads.

// requestTransaction is a transaction that holds a pooled connection.
type requestTransaction struct {
	*transaction
	world *world
	node  *node
	// ctx is the middleware's context. The transaction rolls back when it is done.
	ctx context.Context
	// hasFailed is set if a mutation's handler failed, rejected the request or panicked.
	hasFailed atomic.Bool
	isOver    atomic.Bool
}

type requestTransactionKey struct{}

func requestTransactionOf(ctx context.Context) *requestTransaction {
	tx, _ := ctx.Value(requestTransactionKey{}).(*requestTransaction)
	return tx
}

// beginRequest returns r with a new transaction, or nil if r is canceled while waiting for a
// connection. Like most middleware, it ignores any transaction already in the context.
func (n *node) beginRequest(r *http.Request) (*http.Request, *requestTransaction) {
	w := n.world.Load()
	release := n.pool.acquire(r.Context(), w, r.Header.Get(requestIDHeader))
	if release == nil {
		return nil, nil
	}
	ctx, inner := begin(r.Context())
	tx, ended := &requestTransaction{transaction: inner, world: w, node: n, ctx: ctx}, make(chan struct{})
	tx.join(func(bool) {
		tx.isOver.Store(true)
		close(ended)
		release()
	})
	go func() {
		select {
		case <-ended:
		case <-ctx.Done():
		case <-n.crashed:
		}
		tx.end(false)
	}()
	return r.WithContext(context.WithValue(ctx, requestTransactionKey{}, tx)), tx
}

func (tx *requestTransaction) isOpen() bool {
	return !tx.isOver.Load() && !hasEnded(tx.ctx) && !tx.node.hasCrashed.Load()
}

// commit commits the transaction. It returns the failure, or the zero reply on success.
func (tx *requestTransaction) commit() reply {
	w := tx.world
	if !tx.isOpen() {
		w.logf("    middleware: the transaction has ended before its commit")
		return serviceFailure
	}
	var hasWritten bool
	w.locked(func() { hasWritten = tx.draft != nil })
	end := func(isCommitted bool) {
		if tx.end(isCommitted); isCommitted && hasWritten {
			w.logf("    middleware: commit")
		}
	}
	if hasWritten && tx.hasFailed.Load() {
		w.locked(func() { w.hasCommittedFailure = w.hasCommittedFailure || tx.draft.differsFrom(&w.catalog) })
	}
	if hasWritten && w.fault.inCommit != nil && w.takeFault() {
		return w.fault.inCommit(w, end)
	}
	end(true)
	return reply{}
}

// differsFrom reports whether a draft contains a full or partial write that the committed catalog
// lacks.
func (c *catalog) differsFrom(committed *catalog) bool {
	for name, o := range c.objects {
		if old := committed.objects[name]; old == nil || len(old.times) != len(o.times) {
			return true
		}
	}
	return len(c.history) > len(committed.history)
}

// query serves a call in the context's transaction, or on its own connection if there is none.
func (n *node) query(ctx context.Context, w *world, in call) reply {
	tx := requestTransactionOf(ctx)
	if tx == nil {
		release := n.pool.acquire(ctx, w, in.requestID)
		if release == nil {
			return serviceFailure
		}
		defer release()
		return w.serve(in)
	}
	var draft *catalog
	w.locked(func() { draft = tx.draft })
	switch {
	case !tx.isOpen() || hasEnded(ctx):
		return serviceFailure
	case draft != nil:
		return w.serveFrom(draft, in)
	case in.route.method == "GET":
		return w.serve(in)
	}
	return w.serveInTransaction(ctx, in)
}

// visibleTo returns the catalog as a hook sees it, or nil if the context's transaction has ended.
// The caller must hold w.mu.
func (w *world) visibleTo(ctx context.Context) *catalog {
	switch tx := requestTransactionOf(ctx); {
	case tx != nil && !tx.isOpen():
		return nil
	case tx != nil && tx.draft != nil:
		return tx.draft
	}
	return &w.catalog
}
