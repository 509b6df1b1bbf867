package views

import (
	"cmp"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/schemas"
)

// ParseFile parses and validates an existing metadata file for registration. It accepts the files
// that Iceberg's Java library can read.
func ParseFile(metadataLocation string, text []byte) (*View, error) {
	if err := checkFile(text); err != nil {
		return nil, fault.New(fault.Invalid, "Invalid view metadata in %s: %w", metadataLocation, err)
	}
	return &View{metadataLocation, text}, nil
}

func checkFile(text []byte) error {
	if err := rawjson.Check(text); err != nil {
		return err
	}
	s, err := readState(text)
	if err != nil {
		return err
	}
	r := metadata.NewReader("view metadata", text)
	r.String("view-uuid")
	r.RefuseNull("properties")
	metadata.Read(r, "version-log", rawjson.ArrayOf(func(text rawjson.Value) (int64, error) {
		entry := metadata.NewReader("entry", text)
		return entry.Int64("timestamp-ms"), entry.Err()
	}))
	if version := r.Int32("format-version"); version != formatVersion {
		r.Fail("unsupported format-version %d", version)
	}
	return cmp.Or(r.Err(), rawjson.CheckJavaLimits(text), s.CheckFile(), s.checkCurrentVersion(),
		s.versions.CheckUnique("versions"), s.versions.Check("versions", checkVersionInFile))
}

// checkCurrentVersion returns an error if the current version or its schema does not exist.
func (s *state) checkCurrentVersion() error {
	if !s.versions.Has(s.currentVersion) {
		return fault.New(fault.Invalid, "Cannot find current version %d", s.currentVersion)
	}
	current, err := parseVersion(s.versions.Find(s.currentVersion))
	if err == nil && !s.Schemas.Has(current.schema) {
		return fault.New(fault.Invalid, "Cannot find schema %d of the current version", current.schema)
	}
	return err
}

// removeUnreadableSchemas removes unused schemas that Java can't read. Views have no update for
// removing a schema, so a stored view couldn't be repaired otherwise.
func (s *state) removeUnreadableSchemas() {
	used := map[int]bool{}
	for _, version := range s.versions.Items() {
		id, _ := rawjson.AsInt32(rawjson.Member(version.Text, "schema-id"))
		used[id] = true
	}
	var unreadable []int
	for _, schema := range s.Schemas.Items() {
		if !used[schema.ID] && schemas.CheckStored(schema.Text) != nil {
			unreadable = append(unreadable, schema.ID)
		}
	}
	s.Schemas.Remove(unreadable...)
}
