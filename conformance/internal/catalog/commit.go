package catalog

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Updates, and patterns for their effects.
const (
	setProperty     = `{"action":"set-properties","updates":{"conform.new":"1"}}`
	hasProperty     = `{"properties":{"conform.new":"1"}}`
	newColumn       = `{"id":4,"name":"added","type":"date","required":false}`
	useLastSchema   = `{"action":"set-current-schema","schema-id":-1}`
	useLastSpec     = `{"action":"set-default-spec","spec-id":-1}`
	useLastOrder    = `{"action":"set-default-sort-order","sort-order-id":-1}`
	hasSortOrder    = `{"default-sort-order":{"fields":[{"direction":"desc","null-order":"nulls-last"}]}}`
	otherUUID       = "0c0f0e00-0000-4000-8000-000000000001"
	customLocations = "custom locations"
)

var (
	evolveSchema = join(addSchema(columns, newColumn), useLastSchema)
	evolveSpec   = join(addSpec(1), useLastSpec)
	evolveOrder  = join(addOrder(2), useLastOrder)
)

// join joins elements of a JSON array.
func join(elements ...string) string { return strings.Join(elements, ",") }

func addSchema(fields ...string) string {
	return `{"action":"add-schema","last-column-id":4,"schema":{"type":"struct","schema-id":1,"fields":[` + join(fields...) + `]}}`
}

func partitionSpec(id, column int, transform string) string {
	return fmt.Sprintf(`{"spec-id":%d,"fields":[{"field-id":1000,"source-id":%d,"name":"part","transform":%q}]}`, id, column, transform)
}

func addSpec(column int) string {
	return `{"action":"add-spec","spec":` + partitionSpec(1, column, "bucket[16]") + `}`
}

func sortOrder(column int) string {
	return fmt.Sprintf(`{"order-id":1,"fields":[{"source-id":%d,"transform":"identity","direction":"desc","null-order":"nulls-last"}]}`, column)
}

func addOrder(column int) string {
	return `{"action":"add-sort-order","sort-order":` + sortOrder(column) + `}`
}

// addSnapshot returns an add-snapshot update, omitting the parent or sequence number if it is 0.
// The manifest list doesn't exist, because the suite has no access to storage.
func addSnapshot(id, parent, sequence int64, more ...string) string {
	if parent != 0 {
		more = append(more, fmt.Sprint(`"parent-snapshot-id":`, parent))
	}
	if sequence != 0 {
		more = append(more, fmt.Sprint(`"sequence-number":`, sequence))
	}
	return fmt.Sprintf(`{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"timestamp-ms":${now},"schema-id":${current-schema-id},`+
		`"manifest-list":"${location}/metadata/snap-%[1]d.avro",%s}}`, id, join(append(more, `"summary":{"operation":"append","conform":"1"}`)...))
}

func setRef(name, refType string, id int64) string {
	return fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":%q,"type":%q,"snapshot-id":%d}`, name, refType, id)
}

func setMain(id int64) string { return setRef("main", "branch", id) }

// appendSnapshot returns the updates that append the nth snapshot, with ID n, to the main branch.
func appendSnapshot(n int64) string { return join(addSnapshot(n, n-1, n), setMain(n)) }

// assertMain returns a requirement that main points to the given snapshot or, if id is 0, doesn't
// exist.
func assertMain(id int64) string {
	requirement := jsonObject{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": nil}
	if id != 0 {
		requirement["snapshot-id"] = id
	}
	return encode(requirement)
}

func isAtSnapshot(id int64) string {
	return fmt.Sprintf(`{"current-snapshot-id":%d,"snapshots":[{"snapshot-id":%[1]d}]}`, id)
}

// appendRequest returns the commit that a client would send to append the nth snapshot.
func (o *object) appendRequest(n int64) rest.Request {
	return o.commitRequest(assertMain(n-1), appendSnapshot(n))
}

// newTableWithSnapshots creates a table whose main branch has the snapshots 1 to n.
func (r *caseRun) newTableWithSnapshots(n int64) *object {
	o := r.newTableInFormat(cmp.Or(r.format, defaultFormat))
	for i := range n {
		o.update(r.prepare(o.appendRequest(i + 1)))
		r.requireSetup(o, fmt.Sprintf(`{"current-snapshot-id":%d}`, i+1))
	}
	return o
}

// requireSetup makes the case inconclusive unless o's metadata matches the pattern. It reloads o
// before giving up, because the setup commit's response may be all that is wrong.
func (r *caseRun) requireSetup(o *object, pattern string) {
	if pattern == "" || findMismatch("", parse(pattern), o.metadata) == nil {
		return
	}
	loaded := o.update(r.prepare(rest.Get(o.path())))
	if d := findMismatch("", parse(pattern), loaded); d != nil {
		r.end(fmt.Errorf("setup failed: a commit succeeded, but was not applied: %s", d))
	}
}

// checkChanged returns an error that makes a case inconclusive if text relies on the ${first:NAME}
// of a field that still has that value.
func (o *object) checkChanged(text string) error {
	current := strings.ReplaceAll(text, "${first:", "${")
	if current == text || o.expand(current) != o.expand(text) {
		return nil
	}
	return fmt.Errorf("setup failed: a commit succeeded, but did not change the ID in %s", o.expand(text))
}

// covering marks the case as the test for the named update or requirement type.
func (d definition) covering(name string) definition {
	d.Covers = name
	return d
}

// commitCase describes a case that sends one commit to a new table or view. Its JSON may use the
// variables that object.expand substitutes.
type commitCase struct {
	id, title, source string
	// covers is the update or requirement type under test, if any.
	covers string
	// level defaults to must, or to should for an invalid commit or a rule from the table spec.
	level runner.Level
	// feature names the optional feature that the commit uses, if any; see tryFeature.
	feature string

	// format is the table's format version, and snapshots is the initial length of its main branch.
	// Both are optional.
	format    int
	snapshots int64
	// firstFormat, if set, is the first format version that the rule applies to.
	firstFormat int
	// before holds the updates of an optional setup commit. needs is a pattern for the effect of
	// that commit that the case depends on, unless gone or a ${first:NAME} already expresses it.
	before, needs string

	requirements, updates string

	// want is a pattern that the metadata must match after the commit. gone is one that it must
	// match before the commit, but not after.
	want, gone string
	// rejection is the expected error if the server must reject the commit. If want, gone and
	// rejection are all unset, the commit is invalid and the spec names no status for it.
	rejection *rejection
}

func (c commitCase) isInvalid() bool { return c.want == "" && c.gone == "" && c.rejection == nil }

// defineCommits turns commit cases into definitions for tables or for views.
func defineCommits(k rest.Kind, commits ...[]commitCase) (cases []definition) {
	for _, c := range slices.Concat(commits...) {
		level := must
		if c.isInvalid() || strings.HasPrefix(c.source, tableSpec) {
			level = should
		}
		d := newCase(commitOperation(k)+"/"+cmp.Or(c.id, c.covers), cmp.Or(c.level, level), c.source, c.title,
			func(r *caseRun) { c.run(r, c.prepare(r, k)) }).covering(c.covers)
		// A case that covers no update or requirement type tests only the protocol, so one format
		// version is enough unless it has snapshots or is invalid.
		d.inAllFormats = k == rest.Tables && c.format == 0 && d.Level != quality && (c.covers != "" || c.snapshots > 0 || c.isInvalid())
		d.firstFormat, d.omits = c.firstFormat, strings.Fields(omittedFields[c.id])
		cases = append(cases, d)
	}
	return cases
}

func (c commitCase) prepare(r *caseRun, k rest.Kind) (o *object) {
	switch {
	case c.snapshots > 0:
		o = r.newTableWithSnapshots(c.snapshots)
	case c.format > 0:
		o = r.newTableInFormat(c.format)
	default:
		o = r.newObject(k)
	}
	if k == rest.Tables && strings.Contains(c.before+c.updates, `"fields"`) {
		r.requireColumnIDs(o)
	}
	switch q := o.commitRequest("", c.before); {
	case c.before == "":
	case c.feature != "":
		o.update(r.tryFeature(c.feature, q))
	default:
		o.update(r.prepare(q))
	}
	r.requireSetup(o, o.expand(c.needs))
	return o
}

func (r *caseRun) requireColumnIDs(o *object) {
	if findMismatch("", parse(`{"fields":[`+columns+`]}`), o.metadata["current-schema"]) != nil {
		r.skipf("needs column IDs 1 to 3, but the server assigned different ones")
	}
}

// lastSequenceNumber matches the part of a pattern that doesn't apply to v1 tables.
var lastSequenceNumber = regexp.MustCompile(`,"last-sequence-number":\d+`)

func (c commitCase) run(r *caseRun, o *object) {
	q, want, gone := o.commitRequest(c.requirements, c.updates), o.expand(c.want), o.expand(c.gone)
	if r.format == 1 {
		want = lastSequenceNumber.ReplaceAllString(want, "")
	}
	contains := func(pattern string) bool { return findMismatch("", parse(pattern), o.metadata) == nil }
	if gone != "" && !contains(gone) {
		r.end(runner.Repeatsf("needs metadata with %s, which the server did not keep", gone))
	}
	r.end(o.checkChanged(c.requirements + c.updates))
	switch {
	case c.isInvalid():
		r.expectInvalidRejected(q, o)
	case c.rejection != nil:
		r.expectRejected(q, *c.rejection, o)
	default:
		before, got := o.response, r.sendValid(c.feature, q)
		r.expectApplied(o, got, want)
		if gone != "" && contains(gone) {
			r.failf("the commit succeeded, but the metadata still contained %s", gone)
		}
		r.checkChange(before, q, got)
	}
}

// commitSnapshot sends a commit that adds a snapshot and expects it to succeed. The case is
// inconclusive if the server fails because the manifest list doesn't exist.
func (r *caseRun) commitSnapshot(q rest.Request) rest.Response {
	got := r.send(q)
	if got.MissesManifest() {
		r.end(fmt.Errorf("the server seems to read the manifest list, which the suite cannot write: %v", got))
	}
	return r.expectSuccess(q, got)
}
