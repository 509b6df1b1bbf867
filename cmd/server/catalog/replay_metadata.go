package catalog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/internal/work"
	"github.com/onceberg/onceberg/runtime"
)

// This file keeps small metadata in the summary of a response, and finds the metadata for a replay.

var errNoFile = errors.New("no metadata file is left")

// keepMetadata adds as much of the metadata at s.Location as a record may contain.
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
	if s.LacksSecrets {
		s.Version = reducedStagingVersion
	}
}

// metadataForReplay returns the metadata of a summary. A copy that lacks secrets is the last resort. By then the
// name no longer leads to the table or view, so the client cannot base a commit on the incomplete metadata.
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
	text, err := compression.Decompress(s.Copy, compression.MaxSize, func(size int64) error { return work.Reserve(ctx, size) })
	if err != nil {
		return file, fmt.Errorf("cannot read the metadata in the summary: %w", err)
	}
	if !s.LacksSecrets {
		return entry.NewContent(kind, s.Location, text)
	}

	// A secret may have been in a required member, such as the SQL of a view. No client could read the rest.
	if kind == database.View {
		file.View, err = views.ParseFile(s.Location, text)
	} else {
		file.Table, err = tables.ParseFile(s.Location, text)
	}
	return file, err
}

// stagedTable returns the table in s.Staged. The client commits all of its properties, so it needs the secrets too.
// They come from the body of the retry, which equals that of the first attempt.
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

// readOriginalOrCurrentFile returns the metadata file of the first attempt. If a later commit has
// deleted it, readOriginalOrCurrentFile returns the current one. The spec allows a replay to
// show later changes.
//
// It looks for the current file only under the name in the request, because rights depend on
// names: after a rename, the principal may not be allowed to read the table.
func (c *Catalog) readOriginalOrCurrentFile(ctx context.Context, s replaySummary, kind database.Kind) (entry.Content, error) {
	// The cache has the file if it is still current. A replay does not depend on this entry otherwise.
	var file entry.Content
	e, err := entry.Find(ctx, c.db.Read(), s.id())
	if err == nil && e != nil && e.Kind == kind && e.MetadataLocation == s.Location {
		file, err = c.contentOf(ctx, e)
	} else {
		file, err = entry.Read(ctx, c.files, kind, s.Location)
	}
	for attempt := 0; fault.Is(err, fault.NotFound); attempt++ { // commits may delete the current file too, before it is read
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
