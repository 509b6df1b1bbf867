package invariant

import (
	"cmp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	versionLimit = "version.history.num-entries"
	// defaultVersionLimit is the Iceberg libraries' default. The spec doesn't define one.
	defaultVersionLimit = 10
)

func (d *Document) currentVersion() string { return d.text("current-version-id") }

func (f *findings) checkView(d *Document) {
	f.require(runner.Must, viewMetadata, "", d.object, "view-uuid format-version location schemas current-version-id versions version-log")
	if d.has("format-version") && d.format() != 1 {
		f.addf(runner.Must, viewMetadata, "format-version", "was %s; expected 1", d.text("format-version"))
	}
	f.checkUniqueIDs(runner.Must, d, viewSchemas)
	f.checkUniqueIDs(runner.Must, d, versions)
	f.checkUniqueColumns(d)
	f.checkExists(viewMetadata, "current-version-id", d.currentVersion(), d, versions)
	for i, version := range d.list(versions.field) {
		path := at(versions.field, i) + "/"
		f.require(runner.Must, viewVersions, path, version, "version-id schema-id timestamp-ms summary representations default-namespace")
		f.checkExists(viewVersions, path+"schema-id", version.text("schema-id"), d, viewSchemas)
		seen := map[string]bool{}
		for _, r := range version.list("representations") {
			dialect := strings.ToLower(r.text("dialect"))
			if r.text("type") == "sql" && seen[dialect] {
				f.addf(runner.Must, representations, path+"representations", "had more than one SQL representation for dialect %.200q", dialect)
			}
			seen[dialect] = seen[dialect] || r.text("type") == "sql"
		}
	}
	log := d.list("version-log")
	if len(log) == 0 || log[len(log)-1].text(versions.id) != d.currentVersion() {
		f.addf(runner.Must, viewMetadata, "version-log", "did not end with an entry for current version %s", d.currentVersion())
	}
	for i, entry := range log {
		// Skip entries for removed versions, whose client-chosen timestamps are no longer known.
		if version := d.find(versions, entry.text(versions.id)); version != nil {
			f.checkEpochMillis(versionLog, at("version-log", i)+"/timestamp-ms", entry.time(), []object{version})
		}
	}
}

func (f *findings) checkViewChange(s *step) {
	f.checkUnchanged(s, runner.Must, viewMetadata, "view-uuid")
	f.checkUnchanged(s, runner.Should, viewMetadata, "location", "set-location")
	f.checkUnchanged(s, runner.Should, viewMetadata, "current-version-id", "set-current-view-version")
	f.checkItems(s, runner.Must, versions)
	f.checkItems(s, runner.Should, viewSchemas)
	f.checkProperties(s, viewMetadata)
	f.checkNewFile(s, "Iceberg view spec, Metadata Location")
	f.checkRetainedVersions(s)
	f.checkVersionLogChange(s)
}

// checkRetainedVersions checks the version history against its limit. The versions that the commit
// added may exceed the limit.
func (f *findings) checkRetainedVersions(s *step) {
	count, limit := len(s.after.list(versions.field)), s.after.limit(versionLimit)
	level := runner.Should
	if limit == 0 {
		level = runner.Quality
	}
	for _, old := range s.before.list(versions.field) {
		if id := old.text(versions.id); s.after.find(versions, id) == nil && count < cmp.Or(limit, defaultVersionLimit) {
			f.addRulef(level, viewMetadata, versions.field, "has-lost-the",
				"lost version %s, although its length of %d was below the retention limit", id, count)
		}
	}
	added := len(s.sent(versions.add))
	if s.isNew(versions, s.after.currentVersion()) && limit > 0 && count > max(limit, added) {
		f.addRulef(runner.Should, viewMetadata, versions.field, "has-versions-but",
			"had %d versions, but %s was %d", count, versionLimit, limit)
	}
}

func (f *findings) checkVersionLogChange(s *step) {
	old, log := s.before.list("version-log"), s.after.list("version-log")
	kept, added := splitLog(old, log)
	moves := len(s.sent("set-current-view-version"))
	if s.before.currentVersion() == s.after.currentVersion() && moves == 1 {
		moves = 0
	}
	// A server may apply the version limit to the log as well.
	minKept := min(len(afterLastRemoved(old, s.after, versions)), cmp.Or(s.after.limit(versionLimit), defaultVersionLimit)-len(added))
	if kept < minKept || kept == 0 && len(added) > moves {
		f.addRulef(runner.Must, versionLog, "version-log", "has-lost-or",
			"lost or changed entries: it began with %d of its %d earlier entries, followed by %d more", kept, len(old), len(added))
	} else if len(added) > moves {
		f.addRulef(runner.Should, versionLog, at("version-log", len(log)-1), "is-a-new",
			"was added, although current-version-id did not change")
	}
}

func (f *findings) checkViewClock(s *step) {
	log, current := s.after.list("version-log"), s.after.currentVersion()
	if len(log) == 0 || current == s.before.currentVersion() {
		return
	}
	// For a new version, Java logs the timestamp that the client gave it.
	last := log[len(log)-1]
	isClientTime := s.isNew(versions, current) && last.time() == s.after.find(versions, current).time()
	if !isClientTime && hasTime(slices.Concat(s.before.list(versions.field), s.before.list("version-log")), last.time()) {
		f.addRulef(runner.Must, versionLog, at("version-log", len(log)-1)+"/timestamp-ms", "is-the-earlier",
			"was the stale timestamp %d instead of the time when version %s became current", last.time(), current)
	}
}
