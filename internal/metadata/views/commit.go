package views

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// formatVersion is the only format version of views.
const formatVersion = 1

// state is a view's metadata while a request modifies it.
type state struct {
	metadata.State
	currentVersion int
	versions       *metadata.NumberedList
	log            *metadata.List[int]
	// before is the current version before the request, or nil.
	before *version
	// added maps each version that the request adds to its timestamp.
	added map[int]int64
	// logEntry is the new version log entry, or nil if the current version doesn't change.
	logEntry *metadata.Item[int]
}

func readState(text []byte) (*state, error) {
	r := metadata.NewReader("view metadata", text)
	s := &state{
		State:          metadata.ReadState(r, "view-uuid"),
		currentVersion: r.Int32("current-version-id"),
		versions:       metadata.ReadNumberedList(r, "versions", "version-id"),
		log:            metadata.ReadList(r, "version-log", "version-id", rawjson.AsInt32),
		added:          map[int]int64{},
	}
	if text := s.versions.Find(s.currentVersion); text != nil && r.Err() == nil {
		var err error
		if s.before, err = parseVersion(text); err != nil {
			return nil, err
		}
	}
	return s, r.Err()
}

// The steps that a view commit may contain.
var (
	Requirements = &metadata.StepKind[*state]{Standard: requirements}
	Updates      = &metadata.StepKind[*state]{Standard: updates, IsUpdate: true}
)

var requirements = map[string]metadata.StepParser[*state]{
	"assert-view-uuid": metadata.WithArgument("uuid", rawjson.AsString, func(s *state, id string) error {
		if strings.EqualFold(id, s.UUID) {
			return nil
		}
		return fault.New(fault.CommitFailed, "Requirement failed: view UUID does not match: expected %s != %s", s.UUID, id)
	}),
}

var updates = map[string]metadata.StepParser[*state]{
	"assign-uuid":              metadata.WithArgument("uuid", rawjson.AsString, (*state).AssignUUID),
	"upgrade-format-version":   metadata.WithArgument("format-version", rawjson.AsInt32, (*state).checkFormatVersion),
	"set-location":             metadata.WithArgument("location", rawjson.AsString, (*state).SetLocation),
	"set-properties":           metadata.WithArgument("updates", rawjson.AsStringObject, (*state).SetProperties, "updated"),
	"remove-properties":        metadata.WithArgument("removals", rawjson.ArrayOf(rawjson.AsString), (*state).RemoveProperties, "removed"),
	"add-schema":               metadata.WithArgument("schema", metadata.WithoutNulls, (*state).addSchema),
	"add-view-version":         metadata.WithArgument("view-version", metadata.WithoutNulls, (*state).addVersion),
	"set-current-view-version": metadata.WithArgument("view-version-id", rawjson.AsInt32, (*state).setCurrentVersion),
}

// Commit is a parsed view commit. It can be applied repeatedly and concurrently.
type Commit struct {
	parsed *metadata.Commit[*state]
}

// ParseCommit parses the body of a replaceView request.
func ParseCommit(body []byte) (*Commit, error) {
	parsed, err := metadata.ParseCommit("view", body, Requirements, Updates)
	if err != nil {
		return nil, err
	}
	return &Commit{parsed}, nil
}

// Result is the result of a commit.
type Result struct {
	// View is the new version of the view. If Changed is false, it is the version before the
	// commit.
	View *View
	// Changed is true if View is new and must be written.
	Changed bool
}

// Apply checks the requirements and applies the updates to current. The caller must write the new
// metadata file and update the catalog.
//
// The error's kind is [fault.CommitFailed] for a failed requirement, and [fault.Invalid] or
// [fault.IllegalArgument] for an invalid update. An error without a kind was not caused by the
// commit.
func (c *Commit) Apply(ctx context.Context, current *View, now time.Time, newUUID func() string) (*Result, error) {
	s, err := readState(current.Metadata)
	if err != nil {
		return nil, metadata.FileError(current.MetadataLocation, err)
	}
	s.Now = now.UnixMilli()
	if err := c.parsed.Run(ctx, s); err != nil {
		return nil, err
	}
	if !s.Changed {
		return &Result{View: current}, nil
	}
	changed, err := s.buildView(current, newUUID())
	if err != nil {
		return nil, err
	}
	return &Result{View: changed, Changed: true}, nil
}

func (s *state) checkFormatVersion(version int) error {
	switch {
	case version < formatVersion:
		return fault.New(fault.IllegalArgument, "Cannot downgrade v%d view to v%d", formatVersion, version)
	case version > formatVersion:
		return fault.New(fault.IllegalArgument, "Unsupported format version: %d", version)
	}
	return nil
}

func (s *state) addSchema(text rawjson.Value) error {
	schema, err := schemas.Parse(text)
	if err == nil {
		_, _, err = s.AddCheckedSchema(schema.Text())
	}
	return err
}

// addVersion adds a version, keeping the client's ID if it is higher than all others. A client
// working from an outdated version of the view gets the next free ID instead.
func (s *state) addVersion(text rawjson.Value) error {
	v, err := parseVersion(text)
	if err != nil {
		return err
	}
	if v.schema, err = s.ResolveID(s.Schemas, v.schema, "schema"); err != nil {
		return err
	}
	if !s.Schemas.Has(v.schema) {
		return fault.New(fault.IllegalArgument, "Cannot add version with unknown schema: %d", v.schema)
	}
	if err := v.check(); err != nil {
		return err
	}
	v.object.Set("schema-id", rawjson.OfInt(v.schema))
	s.versions.Propose(v.object.Text(), "version-id", metadata.HaveSameKey(versionEqualityKey))
	id, isNew, err := s.versions.AssignID(v.object.Text(), v.id, versionEqualityKey)
	if err != nil || !isNew {
		return err
	}
	if id < 1 {
		return fault.New(fault.Invalid, "Invalid view version: version-id must be positive: %d", id)
	}
	time, err := rawjson.AsInt64(v.object.Get("timestamp-ms"))
	if err != nil { // the client omitted it
		time = s.Now
		v.object.Set("timestamp-ms", rawjson.OfInt(time))
	}
	v.object.Set("version-id", rawjson.OfInt(id))
	if err := cmp.Or(checkVersionInFile(v.object.Text()), v.checkAsNewVersion()); err != nil {
		return err
	}
	s.versions.Add(id, v.object.Text())
	s.added[id] = time
	s.Changed = true
	return nil
}

func (s *state) setCurrentVersion(id int) error {
	if err := s.CheckReference(s.versions, id, "view version"); err != nil {
		return err
	}
	if id == -1 {
		if s.versions.Last == nil {
			return fault.New(fault.Invalid, "Cannot set last version id: no current version id has been set")
		}
		id = *s.versions.Last
	}
	if !s.versions.Has(id) {
		return fault.New(fault.IllegalArgument, "Cannot set current version to unknown version: %d", id)
	}
	if id == s.currentVersion {
		return nil
	}
	time, isNew := s.added[id]
	if !isNew {
		time = s.Now
	}
	s.logEntry = &metadata.Item[int]{ID: id, Text: fmt.Appendf(nil, `{"timestamp-ms":%d,"version-id":%d}`, time, id)}
	s.currentVersion, s.Changed = id, true
	return nil
}

// buildView returns the new version of the view.
func (s *state) buildView(previous *View, uuid string) (*View, error) {
	if s.logEntry != nil {
		s.log.Add(s.logEntry.ID, s.logEntry.Text)
	}
	if err := cmp.Or(s.checkCurrentVersion(), s.checkDialects()); err != nil {
		return nil, err
	}
	if err := s.removeOldVersions(); err != nil {
		return nil, err
	}
	s.removeUnreadableSchemas()
	location, err := s.NextFileLocation(previous.MetadataLocation, uuid)
	if err != nil {
		return nil, err
	}
	if s.NeedsFullCheck {
		return ParseFile(location, s.Text())
	}
	return &View{location, s.Text()}, nil
}

// Fields implements [metadata.Editable].
func (s *state) Fields() (*rawjson.Object, error) { return rawjson.SplitObject(s.Text()) }

// Edit implements [metadata.Editable].
func (s *state) Edit(object *rawjson.Object) error {
	next, err := readState(object.Text())
	if err != nil {
		return err
	}
	schema := -1
	if current, err := parseVersion(s.versions.Find(s.currentVersion)); err == nil {
		schema = current.schema
	}
	return s.Adopt(next.State, schema)
}

// Text returns the metadata as the updates so far have left it.
func (s *state) Text() rawjson.Value {
	s.Object.SetIfDifferent("view-uuid", rawjson.OfString(s.UUID))
	s.Object.SetIfDifferent("location", rawjson.OfString(s.Location))
	s.Object.SetIfDifferent("current-version-id", rawjson.OfInt(s.currentVersion))
	if s.Properties.Len() > 0 || s.Object.Get("properties") != nil {
		s.Object.SetIfDifferent("properties", s.Properties.Text())
	}
	s.Schemas.WriteTo(s.Object, "schemas")
	s.versions.WriteTo(s.Object, "versions")
	s.log.WriteTo(s.Object, "version-log")
	return s.Object.Text()
}

// checkDialects returns an error if the new version drops a SQL dialect that the old one had,
// because engines using that dialect could no longer read the view. A property can allow this.
func (s *state) checkDialects() error {
	const property = "replace.drop-dialect.allowed"
	if s.before == nil || s.BoolProperty(property, false) {
		return nil
	}
	current, err := parseVersion(s.versions.Find(s.currentVersion))
	if err != nil {
		return err
	}
	for _, dialect := range s.before.dialects {
		if !slices.Contains(current.dialects, dialect) {
			return fault.New(fault.IllegalArgument, "Cannot replace view due to loss of view dialects (%s=false):\n"+
				"Previous dialects: %v\nNew dialects: %v", property, s.before.dialects, current.dialects)
		}
	}
	return nil
}

// removeOldVersions drops the lowest-numbered versions beyond the configured limit, always keeping
// the current version and any that the commit adds. From the version log, it removes the last entry
// for a dropped version and everything before it.
func (s *state) removeOldVersions() error {
	const property = "version.history.num-entries"
	limit, err := s.IntProperty(property, 10)
	if err != nil {
		return err
	}
	if limit <= 0 {
		return fault.New(fault.IllegalArgument, "%s must be positive but was %d", property, limit)
	}
	if s.versions.Len() <= limit {
		return nil
	}
	kept := map[int]bool{s.currentVersion: true}
	for id := range s.added {
		kept[id] = true
	}
	var ids []int
	for _, item := range s.versions.Items() {
		ids = append(ids, item.ID)
	}
	slices.Sort(ids)
	for _, id := range slices.Backward(ids) {
		if len(kept) < limit {
			kept[id] = true
		}
	}
	s.versions.Remove(slices.DeleteFunc(ids, func(id int) bool { return kept[id] })...)
	for i, entry := range slices.Backward(s.log.Items()) {
		if !kept[entry.ID] {
			s.log.SetItems(s.log.Items()[i+1:])
			break
		}
	}
	return nil
}
