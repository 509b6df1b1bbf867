package metadata

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// View is one version of a view's metadata. It is immutable and safe for concurrent use.
type View struct{ File }

func newView(v *views.View, err error) (*View, error) {
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	identity, err := v.Identity()
	if err != nil {
		return nil, err
	}
	return &View{File{fileLocation: v.MetadataLocation, location: identity.Location, uuid: identity.UUID, text: v.Metadata}}, nil
}

// unwrittenView is like newView, for a version whose file has a newly chosen name.
func unwrittenView(v *views.View, err error) (*View, error) {
	view, err := newView(v, err)
	if err == nil {
		view.writes = new(atomic.Int32)
	}
	return view, err
}

// CreateView builds a view from a createView request, using defaultLocation unless the request
// specifies a location.
func CreateView(request any, defaultLocation string) (*View, error) {
	parsed, err := parseRequest(request, views.ParseCreate)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	parsed.OmitZeroTime() // version 1 generated models encode a missing timestamp as 0
	return unwrittenView(parsed.Build(cmp.Or(parsed.Location, defaultLocation), time.Now(), uuid.NewString))
}

func storedView(fileLocation string, text []byte) (*View, error) {
	if err := storage.CheckStored(fileLocation, text); err != nil {
		return nil, err
	}
	return newView(&views.View{MetadataLocation: fileLocation, Metadata: text}, nil)
}

// Replace applies a replaceView request and returns the next version of the view. If the request
// changes nothing, Replace returns v itself.
func (v *View) Replace(ctx context.Context, request any) (*View, error) {
	commit, err := parseRequest(request, views.ParseCommit)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	if err := work.ReserveCommit(ctx, "", int64(len(v.text))); err != nil {
		return nil, err
	}
	result, err := commit.Apply(ctx, &views.View{MetadataLocation: v.fileLocation, Metadata: v.text}, time.Now(), uuid.NewString)
	switch {
	case err != nil:
		return nil, storage.ResponseError(err)
	case !result.Changed:
		return v, nil
	}
	return unwrittenView(result.View, nil)
}
