// Package views forwards to the views of the library's metadata engine.
//
// Deprecated: Use package [github.com/onceberg/onceberg/metadata].
package views

import (
	"github.com/onceberg/onceberg/internal/metadata/views"
)

// Commit is a parsed commit to a view.
type Commit = views.Commit

// Result is the result of a commit.
type Result = views.Result

// View is one version of a view's metadata.
type View = views.View

// CreateRequest is a parsed createView request.
type CreateRequest = views.CreateRequest

// ParseCommit parses the body of a replaceView request.
func ParseCommit(body []byte) (*Commit, error) { return views.ParseCommit(body) }

// ParseFile parses an existing metadata file, so that its view can be registered.
func ParseFile(metadataLocation string, text []byte) (*View, error) {
	return views.ParseFile(metadataLocation, text)
}

// ParseCreate parses the body of a createView request.
func ParseCreate(body []byte) (*CreateRequest, error) { return views.ParseCreate(body) }
