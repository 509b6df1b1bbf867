package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
)

// This file stores small metadata in a response's summary, and recovers the metadata for a replay.

var errNoFile = errors.New("no metadata file remains")

// keepMetadata copies into s as much of the metadata as a record is allowed to hold.
func (s *replaySummary) keepMetadata(ctx context.Context, metadata []byte) {
	stored, isWhole := runtime.MetadataForSummary(ctx, s.Location, metadata)
	if stored == nil {
		return
	}
	s.LacksSecrets = !isWhole
	if s.Location != "" {
		s.Copy = compression.Zstd(stored)
		return
	}
	s.Staged = stored
}

// metadataForReplay returns the metadata that s refers to. A copy with its secrets removed is the
// last resort. By then the name no longer resolves to the table or view, so the client can't base a
// commit on the incomplete metadata.
func (c *Catalog) metadataForReplay(ctx context.Context, s replaySummary, kind database.Kind) (entry.Content, error) {
	if s.Staged != nil {
		t, err := s.stagedTable(runtime.RawBody(ctx))
		return entry.Content{Table: t}, err
	}
	if s.Copy != nil && !s.LacksSecrets {
		return s.readCopy(ctx, kind)
	}
	file, err := c.readOriginalOrCurrentFile(ctx, s, kind)
	if s.Copy != nil && errors.Is(err, errNoFile) {
		return s.readCopy(ctx, kind)
	}
	return file, err
}

// readCopy returns the metadata in s.Copy.
func (s replaySummary) readCopy(ctx context.Context, kind database.Kind) (file entry.Content, _ error) {
	if err := work.Reserve(ctx, compression.ZstdSize(s.Copy)); err != nil {
		return file, fmt.Errorf("cannot reserve memory for the metadata in the summary: %w", err)
	}
	text, err := compression.Unzstd(s.Copy, compression.MaxSize)
	if err != nil {
		return file, fmt.Errorf("cannot read the metadata in the summary: %w", err)
	}
	if !s.LacksSecrets {
		return entry.NewContent(kind, s.Location, text)
	}

	// Validate the copy: removing a secret may have taken out a required field, such as a view's
	// SQL, and no client could read the result.
	if kind == database.View {
		file.View, err = views.ParseFile(s.Location, text)
	} else {
		file.Table, err = tables.ParseFile(s.Location, text)
	}
	return file, err
}

// stagedTable returns the table in s.Staged. The client commits all of its properties, so removed
// secrets must be restored. They come from the retry's body, which equals the first attempt's.
func (s replaySummary) stagedTable(body []byte) (*tables.Table, error) {
	stored := tables.NewTable("", s.Staged)
	if !s.LacksSecrets {
		return stored, nil
	}
	identity, err := stored.Identity()
	if err != nil {
		return nil, err
	}
	created, err := rawjson.AsInt64(rawjson.Member(stored.Metadata, "last-updated-ms"))
	if err != nil {
		return nil, fmt.Errorf("cannot read last-updated-ms in the summary: %w", err)
	}
	creation, err := tables.ParseCreate(body)
	if err != nil {
		return nil, err
	}
	return creation.Build(identity.Location, time.UnixMilli(created), func() string { return identity.UUID })
}

// readOriginalOrCurrentFile returns the first attempt's metadata file or, if a later commit deleted
// it, the current one. The spec allows a replay to reflect later changes.
//
// The current file is looked up only under the name in the request, because permissions are tied to
// names: after a rename, the principal may no longer be allowed to read the table.
func (c *Catalog) readOriginalOrCurrentFile(ctx context.Context, s replaySummary, kind database.Kind) (entry.Content, error) {
	// The entry is only needed here to use the cache if the file is still current.
	var file entry.Content
	e, err := entry.Find(ctx, c.db.Read(), s.id())
	if err == nil && e != nil && e.Kind == kind && e.MetadataLocation == s.Location {
		file, err = c.contentOf(ctx, e)
	} else {
		file, err = entry.Read(ctx, c.files, kind, s.Location)
	}
	// A commit can also delete the current file before it is read, so retry.
	for attempt := 0; fault.Is(err, fault.NotFound); attempt++ {
		if attempt == maxAttempts {
			return entry.Content{}, missingMetadataError(ctx, e.MetadataLocation)
		}
		if e, err = entry.Find(ctx, c.db.Read(), s.id()); err != nil {
			return entry.Content{}, err
		}
		if e == nil || e.Kind != kind || s.UUID == "" || !strings.EqualFold(e.UUID, s.UUID) {
			return entry.Content{}, fmt.Errorf("%w: %s was deleted, and there is no %s %s with the same UUID", errNoFile, s.Location, kind, s.id())
		}
		file, err = c.contentOf(ctx, e)
	}
	return file, err
}
