package matrix

import (
	"context"
	"net/http"
	"sync/atomic"
)

// This file has the transaction that an application's middleware begins for each request, also for a read.
// It behaves like a transaction of database/sql.

// requestTransaction is a transaction that holds a connection of the pool.
type requestTransaction struct {
	*transaction
	world *world
	node  *node
	// ctx is the context of the middleware. Its end rolls the transaction back.
	ctx context.Context
	// hasFailed is true if the handler of a mutation has failed, refused or panicked.
	hasFailed atomic.Bool
	isOver    atomic.Bool
}

type requestTransactionKey struct{}

func requestTransactionOf(ctx context.Context) *requestTransaction {
	tx, _ := ctx.Value(requestTransactionKey{}).(*requestTransaction)
	return tx
}

// beginRequest returns the request with a new transaction, or nil if the request has ended without a connection.
// Like most middlewares, it ignores a transaction that the context already has.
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

// commit returns the failure of the commit, or the zero reply.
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

// differsFrom reports whether a draft has a write, or a part of one, that the committed catalog lacks.
func (c *catalog) differsFrom(committed *catalog) bool {
	for name, o := range c.objects {
		if old := committed.objects[name]; old == nil || len(old.times) != len(o.times) {
			return true
		}
	}
	return len(c.history) > len(committed.history)
}

// query serves a call in the transaction of its context. Without one, the call takes its own connection.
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

// visibleTo returns the catalog as a hook sees it, or nil if the transaction of its context has ended. The caller holds mu.
func (w *world) visibleTo(ctx context.Context) *catalog {
	switch tx := requestTransactionOf(ctx); {
	case tx != nil && !tx.isOpen():
		return nil
	case tx != nil && tx.draft != nil:
		return tx.draft
	}
	return &w.catalog
}
