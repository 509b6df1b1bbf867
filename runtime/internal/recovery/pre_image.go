package recovery

import (
	"fmt"
	"strings"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// History is the knowledge about the attempts with one key. In two-phase mode, the reservation keeps a part of it in
// store.Claim.Audit, so that it survives a crash.
type History struct {
	Key string
	// WasLost is true if an earlier attempt has ended without a stored outcome.
	WasLost bool
	// PredatesGuard is true if an earlier process may have run the request, and has lost its record.
	PredatesGuard bool

	audit string // a preImage as text, perhaps after unverifiedMark
	// wasUnverified is true if no subrequest right after the lost attempt has shown that it changed nothing.
	// Other requests may have undone its change since, so an unchanged catalog is no proof.
	wasUnverified bool
	// isUnverified is the same for this attempt.
	isUnverified bool
	// hasWrongPreImage is true if the record describes the state before this attempt as that before the first.
	hasWrongPreImage bool
}

// Records have these texts, so they must not change.
const (
	preImageFormat = "start=%d before=%q file=%q"
	unverifiedMark = "unobserved "
)

// Audit returns store.Claim.Audit for the reservation of this attempt.
func (h *History) Audit() string { return h.audit }

// AuditForRetry returns the text that this attempt leaves for its retry if its outcome is unknown.
func (h *History) AuditForRetry() string {
	isFirstUnverified := h.isUnverified && !h.wasUnverified
	if isFirstUnverified || h.hasWrongPreImage {
		return unverifiedMark + h.audit
	}
	return h.audit
}

// Adopt takes over the pre-image of a lost attempt. If that attempt has held its key for the whole lease, its node has crashed.
func (h *History) Adopt(lost *store.Record, lease time.Duration) {
	h.audit = lost.Audit
	leaseEndedEarly := !lost.LeaseExpiresAt.IsZero() && lost.LeaseExpiresAt.Sub(lost.CreatedAt) < lease
	h.wasUnverified = !leaseEndedEarly || strings.HasPrefix(lost.Audit, unverifiedMark)
}

// DiscardPreImage is for a takeover that the guard has not asked for, because the store ignores Claim.NoTakeover.
// The store has then replaced the pre-image of the lost attempt by that of this attempt, which proves nothing.
func (h *History) DiscardPreImage() {
	h.WasLost = true
	h.audit = ""
	h.wasUnverified = true
	h.hasWrongPreImage = true
}

func (h *History) digest(values ...string) string { return binding.Digest(h.Key, values...) }

// isLossUnverified reports whether the lost attempt is unverified. A store that has lost the pre-image may also
// have lost its mark. A key that is older than a volatile store has no pre-image in the first place.
func isLossUnverified(h *History) bool {
	if h.wasUnverified {
		return true
	}
	expectsPreImage := h.WasLost && !h.PredatesGuard
	return expectsPreImage && preImageOf(h) == preImage{}
}

// preImage describes the start of the first attempt. The reservation keeps it as store.Claim.Audit. If no subrequest
// has returned the object before the attempt, a later subrequest may supply it; see same_object.go.
type preImage struct {
	start  int64  // in Unix milliseconds, by the clock of the node
	before string // see fingerprint
	file   string // see fileDigest
}

// preImageOf returns the zero value if the pre-image is missing or damaged. If a store has cut off only the
// digest of the file, the other values are still valid.
func preImageOf(h *History) (s preImage) {
	if n, _ := fmt.Sscanf(strings.TrimPrefix(h.audit, unverifiedMark), preImageFormat, &s.start, &s.before, &s.file); n < 2 {
		return preImage{}
	}
	return s
}

func (s preImage) String() string { return fmt.Sprintf(preImageFormat, s.start, s.before, s.file) }

// replacePreImage changes the pre-image that the attempt leaves for its retry.
func replacePreImage(h *History, s preImage) {
	if strings.HasPrefix(h.audit, unverifiedMark) {
		h.audit = unverifiedMark + s.String()
	} else {
		h.audit = s.String()
	}
}

// TakePreImage records the state before the first attempt in two-phase mode. Before the authentication, a subrequest can
// use up the caller's token or quota. If that has happened recently, the pre-image has only the time.
func (r *Recovery) TakePreImage(h *History, mayPrecedeAuthentication bool) {
	if r.Rule == nil || !r.Position.CanSend {
		return
	}
	if r.Rule.IsPartial() && r.isPreImageUseless() {
		return
	}
	if r.Rule.Effect != iceberg.Commit && !r.isSafeToRepeat() && r.mayLoadFirst(mayPrecedeAuthentication) {
		path, _ := r.objectPaths()
		r.before = r.Subrequests.Get(path)
	}
	first := preImage{r.Settings.Now().UnixMilli(), r.fingerprint(h, r.before), fileDigest(h, r.before)}
	if failsToLoad(r.before) {
		first.file = unreadableFile
	}
	h.audit = first.String()
}

// mayLoadFirst reports whether a subrequest before the attempt leaves the caller's own request unharmed, as far as the guard knows.
func (r *Recovery) mayLoadFirst(mayPrecedeAuthentication bool) bool {
	return !mayPrecedeAuthentication || !r.Caller.HasCostlySubrequests()
}

// fingerprint returns a digest of the part of an object that the request changes. It is empty if the
// subrequest has not returned a valid object.
func (r *Recovery) fingerprint(h *History, found subrequest.Response) string {
	if found.Result != verdict.ReadFound {
		return ""
	}
	if r.Rule.IsPartial() {
		return r.partialFingerprint(h, found.Object)
	}
	object := commitcheck.Object{
		Location:   found.Object["metadata-location"],
		Metadata:   found.Object["metadata"],
		Properties: propertiesOf(found.Object),
	}
	if footprint := object.Footprint(r.Rule.StandardID(), r.decodedBody()); footprint != "" {
		return h.digest(footprint)
	}
	return ""
}

// fileDigest returns a digest of the metadata location of a table or view, or an empty string.
func fileDigest(h *History, found subrequest.Response) string {
	if !isCommitted(found.Object) {
		return ""
	}
	return h.digest(string(found.Object["metadata-location"]))
}
