package subrequest

import (
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Server holds the settings and state shared by all of a guard's subrequests. It is safe for
// concurrent use.
type Server struct {
	Logger     *slog.Logger
	Work       Work
	Routes     Routes
	Separators *separators.Table
	// IcebergPaths lists the path templates of the GET operations in the Iceberg spec.
	IcebergPaths []string
	// IsTransactional is true in transactional mode, where the guard owns the transaction and never
	// postpones subrequests.
	IsTransactional bool

	hasSeenGET        atomic.Bool // a GET request has reached the guard within the server
	hasReusableTokens atomic.Bool
	hasWarnedOfCost   atomic.Bool
	lastBlocked       atomic.Pointer[time.Time]
}

// Work tracks subrequest goroutines. End is called once for each Start that returned true.
type Work interface {
	Start() bool
	End()
}

// Routes lists the path templates of the GET operations that the guard serves.
type Routes interface{ PathsOfGET() []string }

// EndsHere records that a GET request reached the guard within the server. It reports whether r is
// an authentication-only subrequest, which must not reach its handler.
func (s *Server) EndsHere(r *http.Request) bool {
	if r.Method != http.MethodGet {
		return false
	}
	if !s.hasSeenGET.Load() {
		s.hasSeenGET.Store(true)
	}
	mark := entry.SubrequestOf(r.Context())
	if mark == nil {
		return false
	}
	mark.HasReachedGuard.Store(true)
	return mark.EndsAtGuard
}

// noteBlocked records when a subrequest blocked, and logs a warning the first time.
func (s *Server) noteBlocked() {
	now := time.Now()
	if s.lastBlocked.Swap(&now) == nil {
		s.Logger.Warn("a subrequest is slow or blocked by its parent request, so that request will pass through your middleware again; " +
			"if middleware before the guard holds a transaction or a lock, move it after the guard (logged once)")
	}
}

func (s *Server) wasBlockedRecently() bool {
	last := s.lastBlocked.Load()
	return last != nil && time.Since(*last) < blockedCooldown
}
