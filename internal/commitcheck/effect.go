package commitcheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// IsInEffect reports whether a table's or view's metadata reflects every update in the commit. A
// branch may have advanced to a descendant of a snapshot that the commit adds. The result is false
// after a rollback, after a property was overwritten, and for an unknown kind of update.
func (c *Commit) IsInEffect(metadata []byte) (bool, error) {
	t, err := parseTable(metadata)
	if err != nil {
		return false, err
	}
	return c.isInEffect(t), nil
}

func (c *Commit) isInEffect(t *table) bool {
	if !c.isFor(t) {
		return false
	}
	inEffect, _ := c.compare(t)
	return inEffect
}

// isFor reports whether a table or view has the UUID that the commit requires.
func (c *Commit) isFor(t *table) bool {
	return c.assertedUUID == "" || strings.EqualFold(c.assertedUUID, cmp.Or(t.UUID, t.ViewUUID))
}

// compare reports whether t reflects all of the commit's updates. isKnown is false if the commit
// contains an unknown kind of update.
func (c *Commit) compare(t *table) (inEffect, isKnown bool) {
	e := &effects{
		commit: c, table: t, holds: map[[2]string]bool{},
		lists: map[string]*listState{}, added: map[string]snapshot{},
	}
	for _, added := range c.snapshots {
		id := strconv.FormatInt(*added.ID, 10)
		found, exists := t.byID()[*added.ID]
		e.added[id] = added
		if exists {
			e.set("snapshots", id, found.ManifestList == added.ManifestList)
		} else { // the snapshot may have expired
			e.set("snapshots", id, !t.neverHad(added))
		}
	}

	for _, text := range c.texts {
		for _, update := range decodeValue([]byte(text)).get("updates").elements() {
			if !e.compareUpdate(update) {
				return false, false
			}
		}
	}
	for _, holds := range e.holds {
		if !holds {
			return false, true
		}
	}
	return true, true
}

// effects holds the state for comparing a commit's updates with a table's metadata.
type effects struct {
	commit *Commit
	added  map[string]snapshot // the commit's snapshots, by ID
	table  *table
	lists  map[string]*listState
	// holds records, for each value that the commit changes, whether the table has the expected
	// result. The last update to a value wins.
	holds map[[2]string]bool
}

func (e *effects) set(field, key string, holds bool) { e.holds[[2]string{field, key}] = holds }

// reservedProperties are properties that catalogs accept but need not store.
var reservedProperties = []string{
	"format-version", "uuid", "snapshot-count", "current-snapshot-id", "current-snapshot-summary",
	"current-snapshot-timestamp-ms", "current-schema", "default-partition-spec", "default-sort-order",
}

// compareUpdate records whether an update is in effect. It returns false for an unknown action.
func (e *effects) compareUpdate(u value) bool {
	switch action := strings.ToLower(u.get("action").text()); action {
	case "add-snapshot": // see compare
	case "assign-uuid":
		e.set("uuid", "", strings.EqualFold(u.get("uuid").text(), cmp.Or(e.table.UUID, e.table.ViewUUID)))
	case "upgrade-format-version":
		version, err := strconv.ParseInt(u.get("format-version").text(), 10, 64)
		e.set("format-version", "", err == nil && e.table.FormatVersion >= version)
	case "set-location":
		e.set("location", "", e.hasLocation(u.get("location").text()))
	case "set-properties":
		for name, want := range u.get("updates", "updated").object() {
			e.set("properties", name, e.hasProperty(name, value{want}.text()))
		}
	case "remove-properties":
		for _, name := range u.get("removals", "removed").elements() {
			e.set("properties", name.text(), e.table.field("properties").get(name.text()).isNull())
		}
	case "set-snapshot-ref":
		e.set("refs", u.get("ref-name").text(), e.hasRef(u))
	case "remove-snapshot-ref":
		e.set("refs", u.get("ref-name").text(), e.table.head(u.get("ref-name").text()) == "")
	case "remove-snapshots":
		for _, id := range u.get("snapshot-ids").elements() {
			number, err := strconv.ParseInt(id.text(), 10, 64)
			e.set("snapshots", id.text(), err == nil && e.table.byID()[number].ID == nil)
		}
	default:
		return e.compareListUpdate(action, u)
	}
	return true
}

// hasLocation reports whether a set-location update is in effect. A catalog may override the
// location of a new table.
func (e *effects) hasLocation(want string) bool {
	return e.commit.creates || strings.TrimRight(want, "/") == strings.TrimRight(e.table.field("location").text(), "/")
}

// hasProperty reports whether a set-properties update is in effect for one property.
func (e *effects) hasProperty(name, want string) bool {
	have := e.table.field("properties").get(name)
	if have.isNull() {
		return slices.Contains(reservedProperties, name)
	}
	return have.text() == want
}

// hasRef reports whether a set-snapshot-ref update is in effect.
func (e *effects) hasRef(u value) bool {
	name := u.get("ref-name").text()
	id := u.get("snapshot-id").text()
	ref := e.table.field("refs").get(name)
	added, isAdded := e.added[id]
	for _, setting := range []string{"max-ref-age-ms", "max-snapshot-age-ms", "min-snapshots-to-keep"} {
		want := u.get(setting)
		if isAdded && want.isNull() {
			continue // some catalogs keep a branch's settings if an append omits them
		}
		if want.text() != ref.get(setting).text() {
			return false
		}
	}

	isTag := strings.EqualFold(u.get("type").text(), "tag")
	if isTag != strings.EqualFold(ref.get("type").text(), "tag") {
		return false
	}
	// Require an exact match here, because a branch is also at a descendant before a rollback to
	// this snapshot.
	if isTag || !isAdded {
		return id != "" && e.table.head(name) == id
	}
	head, err := strconv.ParseInt(e.table.head(name), 10, 64)
	return err == nil && e.table.descendsFrom(head, added)
}
