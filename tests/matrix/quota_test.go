package matrix

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/onceberg/onceberg/runtime"
)

// quota is a check that admits each client request exactly once. It never rejects anything in the
// control, but any guard read that passes through it consumes the client's allowance.
type quota int

const (
	noQuota       quota = iota
	rateLimit           // the client sends exactly as many requests as its limit allows
	oneTimeTokens       // each request carries a fresh token in addition to Authorization
)

const oneTimeHeader = "X-One-Time-Token"

// meter tracks a node's quota.
type meter struct {
	mu     sync.Mutex
	slots  int
	tokens map[string]bool
}

// withQuota grants one slot and one token per client request.
func (n *node) withQuota(next http.Handler) http.Handler {
	if n.backend.quota == noQuota {
		return next
	}
	m := &n.meter
	m.tokens = map[string]bool{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !runtime.IsGuardRequest(r.Context()) {
			m.mu.Lock()
			m.slots++
			if token := fmt.Sprint(n.issuedTokens.Add(1)); n.backend.quota == oneTimeTokens {
				m.tokens[token] = true
				r.Header.Set(oneTimeHeader, token)
			}
			m.mu.Unlock()
		}
		next.ServeHTTP(w, r)
	})
}

// charge consumes a request's slot or token. It returns the rejection, or the zero reply.
func (n *node) charge(r *http.Request) reply {
	m := &n.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	switch token := r.Header.Get(oneTimeHeader); {
	case n.backend.quota == rateLimit && m.slots == 0:
		return retryLater(429)
	case n.backend.quota == oneTimeTokens && !m.tokens[token]:
		return errorReply(401, "NotAuthorizedException")
	default:
		m.slots--
		delete(m.tokens, token)
		return reply{}
	}
}
