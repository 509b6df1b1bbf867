package commitcheck

import (
	"encoding/json"
	"fmt"
	"slices"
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
// load is as for [Request.Resolve].
func (r *Request) ConfirmsRefusal(attempts Attempts, load func(Change) (metadata []byte, err error)) (bool, error) {
	isFinal := !attempts.MayHaveApplied
	for _, change := range r.Changes {
		if !change.Commit.IsRecognizable() {
			continue
		}
		metadata, err := load(change)
		mayBeRenamed := attempts.MayHaveApplied || attempts.IsConflict && !change.Commit.creates
		if err != nil || metadata == nil && mayBeRenamed {
			return false, err
		}
		if metadata == nil {
			continue
		}
		if isAbsent, err := change.Commit.isAbsent(metadata, attempts); !isAbsent {
			return false, err
		}
		if !isFinal {
			if isFinal, err = change.Commit.isOutdated(metadata); err != nil {
				return false, err
			}
		}
	}
	return isFinal, nil
}

// isAbsent reports whether a table uses no file of a refused commit.
func (c *Commit) isAbsent(metadata []byte, attempts Attempts) (bool, error) {
	result, err := c.Check(metadata)
	if err != nil || result.State != Unknown || result.Partial {
		return result.State == NotApplied, err
	}
	if !result.KeepFiles { // another table has the name
		return !attempts.MayHaveApplied || attempts.AreKnown, nil
	}
	t, err := parseTable(metadata)
	if err != nil {
		return false, err
	}
	// The history has a gap, as always in Nessie. Only a later snapshot can have inherited the files.
	return !slices.ContainsFunc(c.snapshots, func(added snapshot) bool {
		isLater := func(s snapshot) bool { return s.Time >= added.Time }
		return t.mentions(*added.ID) || !attempts.AreKnown && slices.ContainsFunc(t.Snapshots, isLater)
	}), nil
}

// assertedMembers maps requirements to the members of the metadata that they assert.
var assertedMembers = map[string]string{
	"assert-current-schema-id": "current-schema-id", "assert-last-assigned-field-id": "last-column-id",
	"assert-default-spec-id": "default-spec-id", "assert-last-assigned-partition-id": "last-partition-id",
	"assert-default-sort-order-id": "default-sort-order-id",
}

// isOutdated reports whether a table fails a requirement, so that a running attempt must fail too.
func (c *Commit) isOutdated(metadata []byte) (bool, error) {
	e := &effects{decoded: map[string]value{}}
	if err := json.Unmarshal(metadata, &e.members); err != nil {
		return false, fmt.Errorf("commitcheck: invalid table metadata: %w", err)
	}
	// Further changes of the table assert the results of the first change.
	return c.creates || slices.ContainsFunc(decodeValue([]byte(c.texts[0])).get("requirements").elements(), func(requirement value) bool {
		var have, want string
		if kind := strings.ToLower(requirement.get("type").text()); kind == "assert-ref-snapshot-id" {
			have, want = e.head(requirement.get("ref").text()), requirement.get("snapshot-id").text()
		} else {
			have, want = e.member(assertedMembers[kind]).text(), requirement.get(strings.TrimPrefix(kind, "assert-")).text()
		}
		return have != "" && have != want
	}), nil
}
