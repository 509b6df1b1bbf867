package subrequest

import (
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Timeout limits a subrequest, and the second check of a late commit. Both then count as failed.
const Timeout = 10 * time.Second

// DelegationHeader asks a catalog for storage credentials.
const DelegationHeader = "X-Iceberg-Access-Delegation"

// Probe sends a subrequest for which every authenticated caller usually has the right.
func (s *Sender) Probe() Response { return s.Get(iceberg.NamespacesPath) }

// Get sends a GET request for an escaped path below the prefix. It asks for no storage credentials.
func (s *Sender) Get(path string) Response { return s.getFor(forState, path) }

// GetPatiently sends a subrequest up to three times if it fails, because some clients do not retry. A subrequest that is
// blocked or has timed out is not repeated, because the client would not wait for it.
func (s *Sender) GetPatiently(path string) Response {
	start := time.Now()
	found := s.Get(path)
	for _, pause := range []time.Duration{20 * time.Millisecond, 100 * time.Millisecond} {
		if found.Result != verdict.ReadFailed || found.isBlocked || time.Since(start) >= blockedAfter {
			break
		}
		if wait.For(s.HTTP.Context(), pause) != nil {
			break
		}
		found = s.Get(path)
	}
	return found
}

// GetDirectly sends a subrequest only from the inner layer, so that it skips the middlewares before that layer.
func (s *Sender) GetDirectly(path string) Response {
	path = s.withKnownSeparator(path)
	return s.sendTo(targetAt(s.Position.Inner), &entry.Subrequest{Layer: s.Position.Layer}, forConflict, path, false)
}

// GetWithCredentials is like Get, but asks for storage credentials if the caller has asked for them.
func (s *Sender) GetWithCredentials(path string) Response { return s.getFor(forCredentials, path) }

// GetFrom sends a subrequest through all middlewares behind point.
func (s *Sender) GetFrom(point *entry.Point, path string) Response {
	return s.send(call{nil, point, forState, path})
}

// Recheck is like GetFrom, but the subrequest ends at the guard. It shows only whether the server's authentication
// still accepts the caller.
func (s *Sender) Recheck(point *entry.Point, path string) Response {
	return s.send(call{nil, point, forAuthentication, path})
}

// GetConfig sends GET /v1/config from inner, and then from point. It is never postponed. Its results are those of a separators.Loader.
func (s *Sender) GetConfig(inner, point *entry.Point, warehouse string) (status int, config []byte) {
	found := s.sendForObject(inner, point, forState, configPathFor(warehouse), false)
	return statusOfConfig(found), found.Object.Text()
}

// purpose selects the form of a subrequest.
type purpose int

const (
	forState purpose = iota
	forCredentials
	// forAuthentication ends at the guard, so that it needs no connection to the catalog's database.
	forAuthentication
	// forConflict is optional, so it ends if it may be blocked; see GetDirectly.
	forConflict
	// forStatus checks the caller's right in an API that is no catalog; see sendForStatus.
	forStatus
)

// maxDenied bounds the subrequests for a caller whom the server has not accepted, because a transaction can
// name any number of tables.
const maxDenied = 4

func (s *Sender) getFor(purpose purpose, path string) Response {
	if s.denied >= maxDenied && !s.Caller.IsAccepted() {
		return Response{Result: verdict.ReadDenied, Status: http.StatusForbidden}
	}
	found := s.getWithSeparator(s.Position.Inner, purpose, path)
	switch found.Result {
	case verdict.ReadDenied:
		s.denied++
	case verdict.ReadFound, verdict.ReadMissing:
		s.wasAccepted = true
	}
	return found
}
