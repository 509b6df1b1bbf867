package matrix

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

var noLog = slog.New(slog.DiscardHandler)

// server serves cells one at a time. Its records and catalog survive a node crash.
type server struct {
	setup   *setup
	backend backend
	build   builder
	// buildOld builds the node without the guard; see rollout.
	buildOld builder
	spec     *ownSpec // nil for Iceberg's spec
	*database
	world atomic.Pointer[world]
	// issuedTokens numbers the one-time tokens, so that no two nodes issue the same one.
	issuedTokens atomic.Int64

	mu                        sync.Mutex
	node, secondNode, oldNode *node
	retired                   *node // finishes its requests after a restart
}

// node models one server process.
type node struct {
	*server
	adoption   adoption
	guard      *runtime.Guard
	handler    http.Handler
	meter      meter
	pool       *pool
	hasCrashed atomic.Bool
	crashed    chan struct{}
}

func newServer(t *testing.T, setup *setup, b backend, build builder) *server {
	records := &steadyStore{Store: must(memory.New(memory.Options{}))}
	s := &server{setup: setup, backend: b, build: build, database: &database{records: records}}
	t.Cleanup(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, n := range []*node{s.node, s.secondNode, s.oldNode, s.retired} {
			if n.isLive() {
				n.crash()
			}
		}
	})
	return s
}

// isLive reports whether a node has started and not crashed.
func (n *node) isLive() bool { return n != nil && !n.hasCrashed.Load() }

// liveNode returns the node in one of the server's fields, starting a new one if necessary.
func (s *server) liveNode(current **node, build builder) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !(*current).isLive() {
		n := &node{server: s, crashed: make(chan struct{}), pool: newPool(s.backend.tx.poolSize)}
		n.guard = n.newGuard()
		n.handler, *current = n.withQuota(build(n)), n
	}
	return *current
}

// retireNode makes the next request start a new node. It stops the one that an earlier cell retired.
func (s *server) retireNode() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.retired.isLive() {
		s.retired.crash()
	}
	s.retired, s.node = s.node, nil
}

// crash cuts the node off from its clients, the records and the catalog.
func (n *node) crash() {
	n.hasCrashed.Store(true)
	close(n.crashed)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	n.guard.Close(ended)
}

// nodeStore rejects writes from a crashed node.
type nodeStore struct {
	store.Store
	node *node
}

var errCrashed = errors.New("the node has crashed")

func (s nodeStore) Finalize(ctx context.Context, key string, token store.Token, outcome store.Outcome, retain time.Duration) error {
	if s.node.hasCrashed.Load() {
		return errCrashed
	}
	return s.Store.Finalize(ctx, key, token, outcome, retain)
}

func (s nodeStore) Release(ctx context.Context, key string, token store.Token) error {
	if s.node.hasCrashed.Load() {
		return errCrashed
	}
	return s.Store.Release(ctx, key, token)
}

func (s nodeStore) Renew(ctx context.Context, key string, token store.Token, lease time.Duration) error {
	if s.node.hasCrashed.Load() {
		return errCrashed
	}
	return s.Store.Renew(ctx, key, token, lease)
}
