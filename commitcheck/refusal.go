package commitcheck

import (
	"slices"
	"strconv"
	"strings"
)

// Attempts describes the attempts of a commit, up to the attempt that the catalog has refused.
type Attempts struct {
	// MayHaveApplied is true if an earlier attempt has an unknown outcome. It may still be running.
	MayHaveApplied bool
	// AreKnown is true if the catalog has accounted for all attempts: they had the same key, or it
	// has declined the earlier ones. Its refusal then counts although snapshots have expired.
	AreKnown bool
	// IsConflict is true if the refusal is a 409, for which the tables have existed.
	IsConflict bool
}

// ConfirmsRefusal reports whether a client may delete the files of a commit that the catalog has
// refused. Even the refusal of a first attempt needs this check, because gateways repeat requests.
// load is as for [Request.Resolve]. It may return an old version of a table, as a replica does: if an earlier
// attempt may have been applied, only a version that is newer than the writer's confirms the refusal.
func (r *Request) ConfirmsRefusal(attempts Attempts, load func(Change) (metadata []byte, err error)) (bool, error) {
	return r.confirmsRejection(attempts, newTableLoader(load))
}

func (r *Request) confirmsRejection(attempts Attempts, load tableLoader) (bool, error) {
	if !r.IsRecognizable() && !r.Start.IsZero() && attempts.MayHaveApplied {
		return r.isOutdated(load)
	}
	return r.usesNoFiles(attempts, load)
}

// usesNoFiles reports whether no table uses a file of the refused request, and no running attempt can change that.
func (r *Request) usesNoFiles(attempts Attempts, load tableLoader) (bool, error) {
	isFinal := !attempts.MayHaveApplied
	for _, change := range r.Changes {
		if !change.Commit.IsRecognizable() {
			continue
		}
		t, err := load(change)
		if err != nil {
			return false, err
		}
		if t == nil {
			hasExisted := attempts.IsConflict && !change.Commit.creates
			if attempts.MayHaveApplied || hasExisted { // the table may have been renamed
				return false, nil
			}
			continue
		}
		if !change.Commit.isAbsent(t, attempts) {
			return false, nil
		}
		isFinal = isFinal || change.Commit.isOutdated(t)
	}
	return isFinal, nil
}

// isOutdated reports whether any table fails a requirement; see [Commit.isOutdated].
func (r *Request) isOutdated(load tableLoader) (bool, error) {
	for _, change := range r.Changes {
		t, err := load(change)
		if err != nil || t == nil {
			return false, err
		}
		if change.Commit.isOutdated(t) {
			return true, nil
		}
	}
	return false, nil
}

// isAbsent reports whether a table uses no file of a refused commit.
func (c *Commit) isAbsent(t *table, attempts Attempts) bool {
	result := c.check(t)
	switch {
	case result.State == Applied || result.Partial:
		return false
	case result.State == Unknown && !result.KeepFiles: // another table has the name
		return !attempts.MayHaveApplied || attempts.AreKnown
	case attempts.IsConflict && !attempts.AreKnown && c.isBehindBase(t): // the commit itself may be the conflict
		return false
	case result.State == NotApplied:
		return true
	}
	return !c.mayBeInGap(t, attempts)
}

// mayBeInGap reports whether a table may use the commit's files although its history has a gap, as always in
// Nessie. Only a later snapshot can have inherited the files.
func (c *Commit) mayBeInGap(t *table, attempts Attempts) bool {
	return slices.ContainsFunc(c.snapshots, func(added snapshot) bool {
		if t.mentions(*added.ID) {
			return true
		}
		isLater := func(s snapshot) bool { return s.Time >= added.Time }
		return !attempts.AreKnown && slices.ContainsFunc(t.Snapshots, isLater)
	})
}

// assertedFields maps requirements to the members of the metadata that they assert.
var assertedFields = map[string]string{
	"assert-current-schema-id": "current-schema-id", "assert-last-assigned-field-id": "last-column-id",
	"assert-default-spec-id": "default-spec-id", "assert-last-assigned-partition-id": "last-partition-id",
	"assert-default-sort-order-id": "default-sort-order-id",
}

// isOutdated reports whether a table fails a requirement, so that a running attempt must fail too. A version
// of the table that may be older than the commit's base fails requirements too, but proves nothing.
func (c *Commit) isOutdated(t *table) bool {
	if c.creates {
		return true
	}
	if c.mayBeOlderThanBase(t) {
		return false
	}
	// Further changes of the table assert the results of the first change.
	return slices.ContainsFunc(decodeValue([]byte(c.texts[0])).get("requirements").elements(), func(requirement value) bool {
		kind := strings.ToLower(requirement.get("type").text())
		if kind == "assert-ref-snapshot-id" {
			have := t.head(requirement.get("ref").text())
			want := requirement.get("snapshot-id").text()
			id, err := strconv.ParseInt(want, 10, 64)
			knowsBase := len(c.snapshots) > 0 || err != nil || t.mentions(id)
			return have != "" && have != want && knowsBase
		}
		// New schemas, specs and orders get higher IDs, so a lower ID may be that of an older version.
		have, haveErr := strconv.Atoi(t.field(assertedFields[kind]).text())
		want, wantErr := strconv.Atoi(requirement.get(strings.TrimPrefix(kind, "assert-")).text())
		return haveErr == nil && wantErr == nil && have > want
	})
}
