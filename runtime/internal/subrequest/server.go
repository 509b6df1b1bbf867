package subrequest

import (
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
)

// Server has the settings and the memory that the subrequests of one guard share. It is safe for concurrent use.
type Server struct {
	Logger     *slog.Logger
	Work       Work
	Routes     Routes
	Separators *separators.Table
	// IcebergPaths has the path templates of the GET operations in Iceberg's spec.
	IcebergPaths []string
	// IsTransactional is true in transactional mode. The guard then owns the transaction, so no subrequest is postponed.
	IsTransactional bool

	hasSeenGET        atomic.Bool // a GET request has reached the guard within the server
	hasReusableTokens atomic.Bool
	hasWarnedOfCost   atomic.Bool
	lastBlocked       atomic.Pointer[time.Time]
}

// Work owns the goroutine of a subrequest. End follows each call of Start that has returned true.
type Work interface {
	Start() bool
	End()
}

// Routes lists the path templates of the GET operations that the guard serves.
type Routes interface{ PathsOfGET() []string }

// EndsHere records that a GET request has reached the guard within the server. It returns true for a subrequest that checks only
// the authentication. That subrequest must not reach its handler.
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

// noteBlocked records the time of a blocked subrequest, and warns of the first one.
func (s *Server) noteBlocked() {
	now := time.Now()
	if s.lastBlocked.Swap(&now) == nil {
		s.Logger.Warn("a read of the guard is slow or waits for its own request, so that request passes your middlewares again; " +
			"if a middleware before the guard holds a transaction or a lock, move it behind the guard (logged once)")
	}
}

func (s *Server) wasBlockedRecently() bool {
	last := s.lastBlocked.Load()
	return last != nil && time.Since(*last) < blockedCooldown
}
