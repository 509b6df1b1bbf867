// Package views creates views, applies commits to them, and registers existing metadata files.
//
// Like package tables, it edits the metadata's raw JSON and follows the rules of Apache's
// implementation. A commit based on an outdated version of a view succeeds, and its view version
// gets a new ID.
package views

import (
	"time"

	"github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// View is one immutable version of a view's metadata; a commit returns a new View.
type View struct {
	// MetadataLocation is the location of the metadata file.
	MetadataLocation string
	// Metadata is the file's decompressed content, exactly as clients receive it.
	Metadata []byte
}

// Identity returns the UUID and the location of the view.
func (v *View) Identity() (*metadata.Identity, error) {
	return metadata.ReadIdentity(v.MetadataLocation, v.Metadata, "view-uuid")
}

// CreateRequest is a parsed createView request.
type CreateRequest struct {
	metadata.CreateRequest
	schema, version rawjson.Value
}

// ParseCreate parses the body of a createView request.
func ParseCreate(body []byte) (*CreateRequest, error) {
	r := metadata.ReadRequest("create view request", body)
	request := &CreateRequest{metadata.ReadCreateRequest(r), r.Value("schema"), r.Value("view-version")}
	return request, r.Err()
}

// OmitZeroTime makes Build treat a zero timestamp in the view version as missing.
func (r *CreateRequest) OmitZeroTime() {
	object, err := rawjson.SplitObject(r.version) // Build reports the error
	if err == nil && string(object.Get("timestamp-ms")) == "0" {
		object.Delete("timestamp-ms")
		r.version = object.Text()
	}
}

// Build returns the new view, with schema ID 0 and version ID 1. The client chooses the column IDs.
func (r *CreateRequest) Build(location string, now time.Time, newUUID func() string) (*View, error) {
	s, err := readState([]byte(`{"format-version":1,"view-uuid":"","location":"","schemas":[],"versions":[],"current-version-id":0}`))
	if err != nil {
		return nil, err
	}
	s.New, s.Now, s.UUID = true, now.UnixMilli(), newUUID()
	if err := s.SetLocation(location); err != nil {
		return nil, err
	}
	if err := s.SetProperties(r.Properties); err != nil {
		return nil, err
	}
	if err := s.addSchema(r.schema); err != nil {
		return nil, err
	}
	object, err := rawjson.SplitObject(r.version)
	if err != nil {
		return nil, fault.New(fault.Invalid, "Invalid view version: %w", err)
	}
	object.Set("version-id", rawjson.OfInt(1))
	object.Set("schema-id", rawjson.OfInt(0))
	version, err := parseVersion(object.Text())
	if err != nil {
		return nil, err
	}
	if len(version.otherTypes) > 0 {
		return nil, fault.New(fault.Invalid, "Found unsupported view representations: %v", version.otherTypes)
	}
	if err := s.addVersion(object.Text()); err != nil {
		return nil, err
	}
	if err := s.setCurrentVersion(1); err != nil {
		return nil, err
	}
	return s.buildView(&View{}, newUUID())
}
