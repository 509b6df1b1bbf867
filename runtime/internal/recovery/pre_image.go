package recovery

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// History is what the guard knows about the attempts made with one key. In two-phase mode, part of
// it is saved in store.Claim.Audit so that it survives a crash.
type History struct {
	Key string
	// WasLost is true if an earlier attempt ended without a stored outcome.
	WasLost bool
	// PredatesGuard is true if an earlier process may have run the request and lost its record.
	PredatesGuard bool
	// Lease is the shortest lease that any attempt has had, or zero if that is unknown.
	Lease time.Duration

	audit string // a formatted preImage, optionally prefixed with unverifiedMark
	// caller is a digest of the first attempt's credentials if it had no principal; see NoteCaller.
	caller string
	// wasUnverified is true unless a subrequest right after the lost attempt showed that it changed
	// nothing. Other requests may have undone its change since, so an unchanged catalog proves
	// nothing.
	wasUnverified bool
	// isUnverified is the same for this attempt.
	isUnverified bool
	// hasWrongPreImage is true if the record's pre-image was taken before this attempt rather than
	// before the first.
	hasWrongPreImage bool
}

// These strings are stored in records and must not change.
const (
	preImageFormat = "start=%d before=%q file=%q"
	unverifiedMark = "unobserved "
	leaseMark      = " lease="
	callerMark     = " caller="
)

// Audit returns the store.Claim.Audit value for this attempt's reservation.
func (h *History) Audit() string {
	audit := h.audit
	if h.Lease > 0 {
		audit += leaseMark + strconv.FormatInt(h.Lease.Milliseconds(), 10)
	}
	if h.caller != "" {
		audit += callerMark + h.caller
	}
	return audit
}

// AuditForRetry returns the audit text to leave for a retry if this attempt's outcome is unknown.
func (h *History) AuditForRetry() string {
	isFirstUnverified := h.isUnverified && !h.wasUnverified
	if isFirstUnverified || h.hasWrongPreImage {
		return unverifiedMark + h.Audit()
	}
	return h.Audit()
}

// HasPreImage reports whether a load showed the object before this attempt.
func (h *History) HasPreImage() bool { return preImageOf(h).before != "" }

// Adopt takes over a lost attempt's pre-image. If that attempt held its key for its full lease, its
// node is assumed to have crashed. The lease comes from the record, because nodes may have different
// settings. If it is missing or truncated, a failure is taken for a crash, which is safe.
func (h *History) Adopt(lost *store.Record) {
	var lease string
	h.audit, h.caller, _ = strings.Cut(lost.Audit, callerMark)
	h.audit, lease, _ = strings.Cut(h.audit, leaseMark)
	milliseconds, _ := strconv.ParseInt(lease, 10, 64)
	lostLease := time.Duration(milliseconds) * time.Millisecond
	h.Lease = min(h.Lease, lostLease) // a takeover keeps CreatedAt, so an earlier crash stays visible

	heldFor := max(lost.LeaseExpiresAt.Sub(lost.CreatedAt), 0)
	leaseEndedEarly := !lost.LeaseExpiresAt.IsZero() && heldFor < lostLease
	h.wasUnverified = !leaseEndedEarly || strings.HasPrefix(lost.Audit, unverifiedMark)
}

// NoteCaller records the credentials of an attempt that has no principal, for IsOtherCaller.
func (h *History) NoteCaller(credentials []string) {
	if len(credentials) > 0 {
		h.caller = h.digest(credentials...)
	}
}

// IsOtherCaller reports whether the lost attempt is known to have had different credentials.
func (h *History) IsOtherCaller(credentials []string) bool {
	return h.caller != "" && h.caller != h.digest(credentials...)
}

// DiscardPreImage handles an unrequested takeover by a store that ignores Claim.NoTakeover. Such a
// store has overwritten the lost attempt's pre-image with this attempt's, which proves nothing.
func (h *History) DiscardPreImage() {
	h.WasLost = true
	h.audit = ""
	h.wasUnverified = true
	h.hasWrongPreImage = true
}

func (h *History) digest(values ...string) string { return binding.Digest(h.Key, values...) }

// isLossUnverified reports whether the lost attempt is unverified. A store that lost the pre-image
// may have lost unverifiedMark with it, but a key that predates a volatile store isn't expected to
// have a pre-image.
func isLossUnverified(h *History) bool {
	if h.wasUnverified {
		return true
	}
	expectsPreImage := h.WasLost && !h.PredatesGuard
	return expectsPreImage && preImageOf(h) == preImage{}
}

// preImage describes the state when the first attempt started, and is stored in store.Claim.Audit.
// For a commit, the subrequest after a failure fills it in; see same_object.go.
type preImage struct {
	start  int64  // Unix milliseconds, by the node's clock
	before string // see fingerprint
	file   string // see fileDigest
}

// preImageOf returns the pre-image in h, or the zero value if it is missing or corrupt. If a store
// truncated only the file digest, the other values are still valid.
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

// TakePreImage records the state before the first attempt in two-phase mode. A subrequest sent
// ahead of authentication can consume the caller's token or quota; if that happened recently, only
// the time is recorded.
func (r *Recovery) TakePreImage(h *History, mayPrecedeAuthentication bool) {
	if r.Rule == nil || !r.Position.CanSend {
		return
	}
	if r.Rule.IsPartial() && r.isPreImageUseless() {
		return
	}
	if r.Rule.Effect != iceberg.Commit && !r.isSafeToRepeat() && r.mayLoadFirst(mayPrecedeAuthentication) {
		path, _ := r.objectPaths()
		r.before = r.Subrequests.GetPatiently(path)
	}
	h.audit = preImage{r.Settings.Now().UnixMilli(), r.fingerprint(h, r.before), fileDigest(h, r.before)}.String()
}

// mayLoadFirst reports whether, as far as the guard knows, a subrequest can precede the attempt
// without making the caller's own request fail.
func (r *Recovery) mayLoadFirst(mayPrecedeAuthentication bool) bool {
	return !mayPrecedeAuthentication || !r.Caller.HasCostlySubrequests()
}

// fingerprint returns a digest of the part of an object that the request changes, or "" if the
// subrequest didn't return a valid object.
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

// fileDigest returns a digest of a table's or view's metadata location, or "".
func fileDigest(h *History, found subrequest.Response) string {
	if !isCommitted(found.Object) {
		return ""
	}
	return h.digest(string(found.Object["metadata-location"]))
}
