package invariant

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	// maxSkew is the clock skew, in milliseconds, that the Iceberg libraries tolerate. They can't
	// load a table whose timestamps go backward by more than this.
	maxSkew = 60_000
	// metadataLogLimit is the property that the Iceberg libraries use to cap the metadata log. It
	// isn't part of the spec.
	metadataLogLimit = "write.metadata.previous-versions-max"
)

func (d *Document) updated() int64 { return d.number("last-updated-ms") }

// checkLogs checks a table's timestamps and logs.
func (f *findings) checkLogs(d *Document) {
	if d.has("last-updated-ms") {
		f.checkEpochMillis(tableFields, "last-updated-ms", d.updated(), d.list(snapshots.field))
	}
	for _, field := range []string{"snapshot-log", "metadata-log"} {
		next := d.updated()
		for i, entry := range slices.Backward(d.list(field)) {
			if entry.time()-maxSkew > next {
				f.addf(runner.Should, tableFields, at(field, i), "had timestamp %d, but the next change had the earlier timestamp %d", entry.time(), next)
			}
			next = entry.time()
		}
	}
	log := d.list("snapshot-log")
	for i, entry := range log {
		if d.find(snapshots, entry.text(snapshots.id)) == nil {
			f.addf(runner.Should, tableFields, at("snapshot-log", i), "referred to snapshot %q, which was not in the table", entry.text(snapshots.id))
		}
	}
	if n := len(log) - 1; n >= 0 && d.currentSnapshot() != "" && log[n].text(snapshots.id) != d.currentSnapshot() {
		f.addf(runner.Should, tableFields, at("snapshot-log", n), "ended the log with snapshot %q, but the current snapshot was %s", log[n].text(snapshots.id), d.currentSnapshot())
	}
	seen := map[string]bool{d.file: true}
	for i, entry := range d.list("metadata-log") {
		if file := entry.text("metadata-file"); seen[file] {
			f.addf(runner.Should, tableFields, at("metadata-log", i), "listed %.200q, which was the current metadata file or a duplicate", file)
		}
		seen[entry.text("metadata-file")] = true
	}
}

// checkUpdateTime reports changes to last-updated-ms that clock skew can't explain.
func (f *findings) checkUpdateTime(s *step) {
	was, is := s.before.updated(), s.after.updated()
	switch {
	case is < was-maxSkew:
		f.addRulef(runner.Should, tableFields, "last-updated-ms", "has-gone-back",
			"went backward from %d to %d", was, is)
	case is != was && s.after.file != "" && s.after.file == s.before.file:
		f.addRulef(runner.Should, tableFields, "last-updated-ms", "has-changed-from",
			"changed from %d to %d, but metadata-location did not", was, is)
	}
}

var numberedFile = regexp.MustCompile(`/v?(\d{1,9})(-[0-9a-f-]{36})?(\.gz)?\.metadata\.json(\.gz)?$`)

// fileVersion returns the version in the name of the metadata file, or -1.
func (d *Document) fileVersion() int {
	match := numberedFile.FindStringSubmatch(d.file)
	if match == nil {
		return -1
	}
	version, _ := strconv.Atoi(match[1]) // the pattern matches only digits
	return version
}

// checkFileName checks the name of a new metadata file. The spec describes a naming scheme but lets
// catalogs use their own, so only a decreasing version has level Should: it would make readers that
// list the directory pick an old file.
func (f *findings) checkFileName(s *step) {
	if s.before.file == "" || s.after.file == "" || s.before.file == s.after.file || len(s.updates) == 0 {
		return
	}
	const pointer = "/metadata-location"
	switch was, is := s.before.fileVersion(), s.after.fileVersion(); {
	case is < 0:
		f.addRulef(runner.Quality, metastoreTables, pointer, "lacks-the-form",
			"did not have the form <V>-<random-uuid>.metadata.json: %.200q", s.after.file)
	case is < was:
		f.addRulef(runner.Should, metastoreTables, pointer, "has-gone-back",
			"went backward from version %d to %d", was, is)
	case was >= 0 && is != was+1:
		f.addRulef(runner.Quality, metastoreTables, pointer, "has-the-version",
			"had version %d after version %d", is, was)
	}
	isInside := func(d *Document) bool {
		return strings.HasPrefix(d.file, strings.TrimRight(d.text("location"), "/")+"/")
	}
	if isInside(s.before) && !isInside(s.after) {
		f.addRulef(runner.Quality, metastoreTables, pointer, "is-not-below",
			"was outside the table's location: %.200q", s.after.file)
	}
}

func (f *findings) checkTableClock(s *step) {
	if !s.hasChanged() {
		return
	}
	isOld := func(time int64) bool {
		return time == s.before.updated() || hasTime(slices.Concat(s.before.list(snapshots.field), s.before.list("snapshot-log"), s.before.list("metadata-log")), time)
	}
	// Some servers use a new snapshot's timestamp. That is close enough, unless the snapshot
	// predates the previous change.
	if is := s.after.updated(); isOld(is) || is < s.before.updated() && hasTime(s.after.list(snapshots.field), is) {
		f.addRulef(runner.Should, tableFields, "last-updated-ms", "is-the-earlier",
			"was the stale timestamp %d instead of the commit time; its previous value was %d", is, s.before.updated())
	}
	log, current := s.after.list("snapshot-log"), s.after.currentSnapshot()
	if n := len(log) - 1; n >= 0 && current != "" && current != s.before.currentSnapshot() && !s.isNew(snapshots, current) && isOld(log[n].time()) {
		f.addRulef(runner.Should, tableFields, at("snapshot-log", n)+"/timestamp-ms", "is-the-earlier",
			"was the stale timestamp %d instead of the time when snapshot %s became current", log[n].time(), current)
	}
}

// checkSnapshotLogChange checks that the optional snapshot log still lets time travel find the
// snapshot that was current at any given time.
func (f *findings) checkSnapshotLogChange(s *step) {
	old, log, current := s.before.list("snapshot-log"), s.after.list("snapshot-log"), s.after.currentSnapshot()
	if len(old)+len(log) == 0 {
		return // an empty log counts as omitted
	}
	required := afterLastRemoved(old, s.after, snapshots)
	kept, added := splitLog(required, log)
	if len(log) > 1 && hasEntry(old, log[0]) && !hasEntry(required, log[0]) {
		f.addRulef(runner.Should, tableFields, "snapshot-log/0", "stays-although-a",
			"was kept, although a later entry's snapshot expired, which leaves a gap in the log")
		return
	}
	if kept < len(required) {
		f.addRulef(runner.Should, tableFields, "snapshot-log", "has-lost-or",
			"lost or changed entries: it began with %d of the %d that must be kept", kept, len(required))
		return
	}
	if len(added) == 0 && current != "" && current != s.before.currentSnapshot() {
		f.addRulef(runner.Should, tableFields, "snapshot-log", "has-no-new",
			"got no new entry, although snapshot %s became current", current)
	}
	f.checkNewSnapshotEntries(s, kept, added)
}

func (f *findings) checkNewSnapshotEntries(s *step, first int, added []object) {
	moves := slices.DeleteFunc(s.sent("set-snapshot-ref"), func(update object) bool { return update.text("ref-name") != "main" })
	for i, entry := range added {
		id, path := entry.text(snapshots.id), at("snapshot-log", first+i)
		switch {
		case i >= len(moves):
			f.addRulef(runner.Should, tableFields, path, "is-a-new",
				"was added for snapshot %q without an update to the main branch", id)
		case id != s.after.currentSnapshot() && s.isNew(snapshots, id):
			f.addRulef(runner.Should, tableFields, path, "has-the-snapshot",
				"referred to snapshot %q, which was never current in a metadata file", id)
		case s.isNew(snapshots, id) && entry.time() == s.after.find(snapshots, id).time():
			// The spec calls for last-updated-ms, but Java writes a new snapshot's own timestamp.
		case entry.time() < min(s.before.updated(), s.after.updated()):
			f.addRulef(runner.Should, tableFields, path+"/timestamp-ms", "is-which-is",
				"was %d, which is before the previous commit; expected last-updated-ms (%d)", entry.time(), s.after.updated())
		}
	}
}

// checkMetadataLogChange checks that the optional metadata log gains the previous file and loses
// only its oldest entries.
func (f *findings) checkMetadataLogChange(s *step) {
	old, log := s.before.list("metadata-log"), s.after.list("metadata-log")
	if s.before.file == "" || s.after.file == "" || len(old)+len(log) == 0 {
		return
	}
	switch {
	case s.before.file != s.after.file && len(s.updates) > 0:
		f.checkNewMetadataLog(s, old, log)
	case s.before.file == s.after.file && !slices.EqualFunc(old, log, isSameEntry):
		f.addRulef(runner.Should, tableFields, "metadata-log", "has-changed-but",
			"changed, but metadata-location did not")
	}
}

func (f *findings) checkNewMetadataLog(s *step, old, log []object) {
	kept, added := splitLog(old, log)
	limit := s.after.limit(metadataLogLimit)
	// Without the property, the server may apply its own limit, so the log only has to keep its
	// length.
	minLen := len(old)
	if limit > 0 {
		minLen = min(limit, len(old)+1)
	}
	switch {
	case len(added) == 0 || added[0].text("metadata-file") != s.before.file || hasEntry(old, added[len(added)-1]):
		f.addRulef(runner.Should, tableFields, "metadata-log", "should-consist-of",
			"did not consist of its most recent entries plus one for the previous metadata file, %.200q", s.before.file)
	case added[0].time() != s.before.updated():
		f.addRulef(runner.Should, tableFields, at("metadata-log", kept)+"/timestamp-ms", "is-but-its",
			"was %d, but that file's last-updated-ms was %d", added[0].time(), s.before.updated())
	case len(log) < minLen:
		f.addRulef(runner.Should, tableFields, "metadata-log", "has-lost-entries",
			"lost entries: it had %d; expected at least %d", len(log), minLen)
	case limit > 0 && len(log) > limit:
		f.addRulef(runner.Quality, tableFields, "metadata-log", "has-entries-but",
			"had %d entries, but %s was %d", len(log), metadataLogLimit, limit)
	}
}
