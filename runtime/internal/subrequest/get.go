package subrequest

import (
	"net/http"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// Timeout limits a subrequest and the recheck of a late commit. Either counts as failed once it
// expires.
const Timeout = 10 * time.Second

// DelegationHeader asks a catalog for storage credentials.
const DelegationHeader = "X-Iceberg-Access-Delegation"

// NeedsDelegation reports whether a client relies on the catalog for access to storage. A client
// that lists "none", even among other mechanisms, can work without that.
func NeedsDelegation(header http.Header) bool {
	offer := strings.Join(header.Values(DelegationHeader), ",")
	for mechanism := range strings.SplitSeq(offer, ",") {
		if strings.EqualFold(strings.TrimSpace(mechanism), "none") {
			return false
		}
	}
	return offer != ""
}

// Probe lists namespaces, which any authenticated caller is usually allowed to do.
func (s *Sender) Probe() Response { return s.Get(iceberg.NamespacesPath) }

// Get sends a GET request for an escaped path under the prefix, without requesting storage
// credentials.
func (s *Sender) Get(path string) Response { return s.getFor(forState, path) }

// GetPatiently is like Get but makes up to three attempts, because some clients don't retry. A
// blocked or timed-out subrequest is not retried, since the client wouldn't wait that long.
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

// GetDirectly sends a subrequest from the inner layer only, bypassing the middleware ahead of it.
func (s *Sender) GetDirectly(path string) Response {
	path = s.withKnownSeparator(path)
	return s.sendTo(targetAt(s.Position.Inner), &entry.Subrequest{Layer: s.Position.Layer}, forConflict, path, false)
}

// GetWithCredentials is like Get, but requests storage credentials if the caller did.
func (s *Sender) GetWithCredentials(path string) Response { return s.getFor(forCredentials, path) }

// GetFrom sends a subrequest through all middleware after point.
func (s *Sender) GetFrom(point *entry.Point, path string) Response {
	return s.send(call{nil, point, forState, path})
}

// Recheck is like GetFrom, but the subrequest stops at the guard. It only tests whether the
// server's authentication still accepts the caller.
func (s *Sender) Recheck(point *entry.Point, path string) Response {
	return s.send(call{nil, point, forAuthentication, path})
}

// GetConfig sends GET /v1/config from inner, falling back to point. It is never postponed. The
// results are those of a separators.Loader.
func (s *Sender) GetConfig(inner, point *entry.Point, warehouse string) (status int, config []byte) {
	found := s.sendForObject(inner, point, forState, configPathFor(warehouse), false)
	return statusOfConfig(found), found.Object.Text()
}

// purpose determines how a subrequest is sent.
type purpose int

const (
	forState purpose = iota
	forCredentials
	// forAuthentication stops at the guard, so it needs no connection to the catalog's database.
	forAuthentication
	// forConflict is optional, so it gives up once it appears blocked; see GetDirectly.
	forConflict
	// forStatus checks the caller's permissions in a non-catalog API; see sendForStatus.
	forStatus
)

// maxDenied caps the denied subrequests for a caller that the server hasn't accepted, because a
// transaction can name any number of tables.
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
