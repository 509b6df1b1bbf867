// Package history searches a table's metadata log for a commit that the table has rejected.
//
// Clients delete a commit's files after a 4xx, so a catalog must first rule out that the request
// repeats an applied commit. Once snapshots have expired, only earlier metadata files can tell.
package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/readahead"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// Open opens a file in a metadata log. The log of a registered table can name any location, so
// Open must reject those that the catalog may not use.
type Open func(ctx context.Context, location string) (fs.File, error)

// Files gives access to the files in metadata logs. The zero value reads none.
type Files struct {
	Open Open
	// IsConcurrent is true if one request may open several files at a time.
	IsConcurrent bool
}

var (
	// ErrApplied means that a version of the table contains at least a part of the commit.
	ErrApplied = errors.New("the commit appears in a version of the table")
	// ErrUndecided means that the log lacks the versions that would show the commit.
	ErrUndecided = errors.New("the table's metadata log does not go back far enough to show the commit")
)

// RuleOut returns nil if a version of a table proves that current uses none of the commit's files.
// Without such a proof, it returns [ErrApplied], [ErrUndecided] or the error of an unreadable file.
// It reads files only if current is inconclusive.
//
// The proof doesn't extend to the other tables of a transaction, because this table may have been
// registered again at a file from before the transaction.
//
// The files bypass the catalog's cache, and only one of them is decoded at a time.
func RuleOut(ctx context.Context, commit *tables.Commit, current *tables.Table, files Files) error {
	evidence, err := commit.EvidenceIn(current)
	switch {
	case err != nil:
		return err
	case evidence == tables.Present:
		return ErrApplied
	case evidence != tables.Inconclusive:
		return nil
	case files.Open == nil:
		return ErrUndecided
	}

	identity, err := current.Identity()
	if err != nil {
		return err
	}
	log, err := current.PreviousLocations()
	if err != nil || len(log) == 0 {
		return cmp.Or(err, ErrUndecided)
	}
	s := search{commit: commit, uuid: identity.UUID, log: log, files: files}
	if commit.IsOrdered() {
		return s.bisect(ctx)
	}
	if s.hasParent, err = commit.HasParentIn(current); err != nil {
		return err
	}
	return s.readAhead(ctx, s.scan)
}

// search looks for one commit in one table's log.
type search struct {
	commit *tables.Commit
	uuid   string
	log    []string // newest first
	files  Files
	// hasParent is true if the current version lists the commit's parent snapshot.
	hasParent bool
}

// version is an examined entry of the log.
type version struct {
	evidence tables.Evidence
	// previous is the file that this version replaced. If the log continues with another file, it
	// omits versions that may contain the commit.
	previous string
	// hasParent is true if the version lists the commit's parent snapshot.
	hasParent bool
}

// bisect finds the version that first reached the commit's sequence number. Catalogs hold the
// table's lock meanwhile, so it matters that this takes 7 reads for the default log of 100 files.
func (s search) bisect(ctx context.Context) error {
	failure := ErrUndecided
	predating := -1  // the index of the newest version that is known to predate the commit
	next := s.log[0] // the predecessor of the oldest inconclusive version
	low, high := 0, len(s.log)
	for low < high {
		middle := (low + high - 1) / 2
		v, err := s.examine(ctx, s.log[middle], s.files.Open)
		switch {
		case isOutage(ctx, err):
			return err
		case err != nil: // cleanup removes the oldest files first, so a newer one may still decide
			failure = err
			high = middle
		case v.evidence == tables.Present:
			return ErrApplied
		case v.evidence == tables.Absent:
			return nil
		case v.evidence == tables.Predates:
			predating = middle
			high = middle
		default:
			next = v.previous
			low = middle + 1
		}
	}
	if predating != low || s.log[low] != next {
		return failure
	}
	return nil // the table passed the sequence number without this commit
}

// isOutage reports whether further reads would probably fail too, perhaps each after a timeout.
func isOutage(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || fault.Is(err, fault.Unavailable))
}

// readAhead runs a scan of the log, with concurrent downloads if the files allow them.
func (s search) readAhead(ctx context.Context, scan func(context.Context, Open) error) error {
	if !s.files.IsConcurrent {
		return scan(ctx, s.files.Open)
	}
	ctx, cancel := context.WithCancel(ctx)
	ahead := readahead.New(func(location string) (fs.File, error) { return s.files.Open(ctx, location) }, s.log)
	defer ahead.Close()
	defer cancel() // first, so that Close doesn't wait for unused downloads
	open := func(_ context.Context, location string) (fs.File, error) {
		file, content, err := ahead.Open(location)
		return prefetchedFile{file, content}, err
	}
	return scan(ctx, open)
}

// scan reads the log from newest to oldest, for a commit that could have produced any version.
func (s search) scan(ctx context.Context, open Open) error {
	next := s.log[0]
	hasSeenParent := s.hasParent
	for _, location := range s.log {
		if location != next {
			break
		}
		v, err := s.examine(ctx, location, open)
		switch {
		case err != nil:
			return err
		case v.evidence == tables.Present:
			return ErrApplied
		case v.evidence == tables.Absent, v.evidence == tables.Predates:
			return nil
		case hasSeenParent && !v.hasParent: // older than the parent, and so older than the commit
			return nil
		}
		hasSeenParent = v.hasParent
		next = v.previous
	}
	return ErrUndecided
}

// prefetchedFile is a file whose first bytes were read ahead.
type prefetchedFile struct {
	fs.File
	content io.Reader
}

func (f prefetchedFile) Read(p []byte) (int, error) { return f.content.Read(p) }

var errOtherTable = errors.New("the file belongs to another table")

// examine reads one version and looks for the commit in it.
func (s search) examine(ctx context.Context, location string, open Open) (version, error) {
	table, err := Read(ctx, location, open)
	if err != nil {
		return version{}, err
	}
	identity, err := table.Identity()
	if err != nil {
		return version{}, err
	}
	if !strings.EqualFold(identity.UUID, s.uuid) {
		return version{}, fmt.Errorf("read %s: %w", location, errOtherTable)
	}
	log, err := table.PreviousLocations()
	if err != nil {
		return version{}, err
	}

	var v version
	if len(log) > 0 {
		v.previous = log[0]
	}
	if v.hasParent, err = s.commit.HasParentIn(table); err != nil {
		return version{}, err
	}
	v.evidence, err = s.commit.EvidenceIn(table)
	return v, err
}

// Read reads one file of a metadata log.
func Read(ctx context.Context, location string, open Open) (*tables.Table, error) {
	if err := ctx.Err(); err != nil {
		return nil, storage.ReadError(location, err)
	}
	file, err := open(ctx, location)
	if err != nil {
		return nil, storage.StoredFileError(location, err)
	}
	defer file.Close()

	text, err := storage.Read(ctx, location, file, compression.MaxSize)
	if err != nil {
		return nil, storage.StoredFileError(location, err)
	}
	if err := storage.CheckStored(location, text); err != nil {
		return nil, err
	}
	return tables.NewTable(location, text), nil
}
