package views

import (
	"cmp"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// version is a parsed view version.
type version struct {
	object     *rawjson.Object
	id, schema int
	// dialects lists the SQL dialects, in lowercase.
	dialects []string
	// otherTypes lists the types of any non-SQL representations.
	otherTypes []string
}

func parseVersion(text rawjson.Value) (*version, error) {
	r := metadata.NewReader("view version", text)
	v := &version{object: r.Object, id: r.Int32("version-id"), schema: r.Int32("schema-id")}
	metadata.ReadOr(r, "timestamp-ms", rawjson.AsInt64, 0)
	if !r.Has("summary") {
		v.object.Set("summary", rawjson.Value(`{}`))
	}
	metadata.Read(r, "summary", rawjson.AsStringObject)
	r.StringList("default-namespace")
	representations := metadata.Read(r, "representations", rawjson.ArrayOf(v.readRepresentation))
	v.object.Set("representations", rawjson.OfArray(representations))
	return v, r.Err()
}

// readRepresentation records a representation in v and returns its JSON, with the "sql" type
// lowercased as clients expect.
func (v *version) readRepresentation(text rawjson.Value) (rawjson.Value, error) {
	r := metadata.NewReader("view representation", text)
	kind := r.String("type")
	if !strings.EqualFold(kind, "sql") {
		v.otherTypes = append(v.otherTypes, kind)
		return text, r.Err()
	}
	r.String("sql")
	v.dialects = append(v.dialects, strings.ToLower(r.String("dialect")))
	r.Object.SetIfDifferent("type", rawjson.OfString("sql"))
	return r.Object.Text(), r.Err()
}

// check returns an error if the version has no representation, or several for one dialect.
func (v *version) check() error {
	if len(v.dialects)+len(v.otherTypes) == 0 {
		return fault.New(fault.IllegalArgument, "Invalid view version: no representations")
	}
	seen := map[string]bool{}
	for _, dialect := range v.dialects {
		dialect = strings.TrimSpace(dialect)
		if seen[dialect] {
			return fault.New(fault.IllegalArgument, "Invalid view version: Cannot add multiple queries for dialect %s", dialect)
		}
		seen[dialect] = true
	}
	return nil
}

// checkAsNewVersion returns an error if iceberg-go cannot read the version.
func (v *version) checkAsNewVersion() error {
	err := rawjson.CheckNames(v.object.Text(),
		"version-id", "schema-id", "timestamp-ms", "summary", "representations", "default-namespace", "default-catalog")
	representations, _ := rawjson.AsArray(v.object.Get("representations")) // written by parseVersion
	for _, text := range representations {
		r := metadata.NewReader("view representation", text)
		for _, name := range []string{"sql", "dialect"} {
			if strings.TrimSpace(metadata.ReadOr(r, name, rawjson.AsString, "")) == "" && r.String("type") == "sql" {
				r.Fail("%s is required", name)
			}
		}
		err = cmp.Or(err, r.Err(), rawjson.CheckNames(text, "type", "sql", "dialect"))
	}
	if err != nil {
		return fault.New(fault.Invalid, "Invalid view metadata: %w", err)
	}
	return nil
}

// versionEqualityKey returns a key that is identical for versions that differ only in ID and
// timestamp.
func versionEqualityKey(text rawjson.Value) (string, error) {
	v, err := parseVersion(text)
	if err != nil {
		return "", err
	}
	v.object.Delete("version-id")
	v.object.Delete("timestamp-ms")
	return rawjson.Canonical(v.object.Text())
}

// checkVersionInFile returns an error if Java cannot read a version in a metadata file.
func checkVersionInFile(text rawjson.Value) error {
	r := metadata.NewReader("view version", text)
	r.Int64("timestamp-ms")
	r.Value("summary")
	metadata.ReadOptional(r, "default-catalog", rawjson.AsString)
	if strings.Contains(strings.Join(r.StringList("default-namespace"), ""), "\x00") {
		r.Fail("field default-namespace: must not contain a NUL byte")
	}
	_, err := parseVersion(text)
	return cmp.Or(err, r.Err())
}
