package deletions

import (
	"context"
	"encoding/json"
	"regexp"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/work"
)

// The record of a commit to a large table has no copy of the metadata, so its replay reads the
// metadata file. Such a file is deleted only after Config.RecordLifetime, even by a purge. The
// delayed deletion is an ordinary one with a later due time, which earlier releases respect too.
//
// A large file's name contains a UUIDv8 instead of a UUIDv4. That way the catalog recognizes it
// without a read, even if it is compressed or its table has shrunk since.

// LargeMetadata is the size in bytes above which a table's metadata counts as large.
const LargeMetadata = 32 << 10

const largeVersion = "8"

// uniqueName matches the name of a metadata file that contains a UUID, and captures its version.
var uniqueName = regexp.MustCompile(`-[0-9a-f]{8}-[0-9a-f]{4}-([0-9a-f])[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}(?:\.gz)?\.metadata\.json$`)

// MarkIfLarge changes the file name of a large table version that hasn't been written yet.
func (q *Queue) MarkIfLarge(t *tables.Table) {
	if q.config.RecordLifetime == 0 || len(t.Metadata) <= LargeMetadata {
		return
	}
	if at := uniqueName.FindStringSubmatchIndex(t.MetadataLocation); at != nil {
		t.MetadataLocation = t.MetadataLocation[:at[2]] + largeVersion + t.MetadataLocation[at[3]:]
	}
}

// IsMarked reports whether a file has a name from [Queue.MarkIfLarge], and so outlives its records.
func IsMarked(location string) bool {
	name := uniqueName.FindStringSubmatch(location)
	return name != nil && name[1] == largeVersion
}

// delayOf returns how long to keep an obsolete file of t. A large table's unmarked files are kept
// too, because the record of a registration or an empty commit can name another writer's file. A
// name such as v1.metadata.json is never kept, since the next table in the directory may reuse it.
func (q *Queue) delayOf(t *tables.Table, location string) time.Duration {
	if IsMarked(location) || len(t.Metadata) > LargeMetadata && uniqueName.MatchString(location) {
		return q.config.RecordLifetime
	}
	return 0
}

// ScheduleOldFiles schedules the deletion of metadata files that t no longer needs.
func (q *Queue) ScheduleOldFiles(ctx context.Context, tx *database.Tx, t *tables.Table, locations []string) error {
	for _, location := range locations {
		if err := tx.ScheduleDeletion(ctx, database.DeleteFile, location, q.config.Now().Add(q.delayOf(t, location))); err != nil {
			return err
		}
	}
	return nil
}

// deleteOrSchedule deletes the files of a purged table, apart from those that a replay may need.
func (q *Queue) deleteOrSchedule(ctx context.Context, t *tables.Table, locations []string) error {
	var now, later []string
	for _, location := range locations {
		if q.delayOf(t, location) == 0 {
			now = append(now, location)
		} else {
			later = append(later, location)
		}
	}
	if err := q.config.Files.Delete(ctx, now...); err != nil || len(later) == 0 {
		return err
	}
	recording, cancel := recordContext()
	defer cancel()
	return q.config.DB.Write(recording, func(tx *database.Tx) error { return q.ScheduleOldFiles(recording, tx, t, later) })
}

// isRestored reports whether d was delayed, and its file's last snapshot has a manifest list. A purge
// deletes that at once, so someone has restored the table since, and needs its metadata files too.
func (q *Queue) isRestored(ctx context.Context, d *database.Deletion) (bool, error) {
	if lifetime := q.config.RecordLifetime; !IsMarked(d.Location) && (lifetime == 0 || q.ageOf(d) < lifetime) {
		return false, nil
	}
	text, release, err := work.Hold(ctx, func(ctx context.Context) ([]byte, error) { return q.config.Files.ReadStored(ctx, d.Location) })
	defer release()
	var table struct {
		Snapshots []struct {
			ManifestList string `json:"manifest-list"`
		}
	}
	if err == nil && json.Unmarshal(text, &table) == nil && len(table.Snapshots) > 0 {
		if _, err = q.config.Files.Stat(ctx, table.Snapshots[len(table.Snapshots)-1].ManifestList); err == nil {
			return true, nil
		}
	}
	if fault.Is(err, fault.Unavailable) {
		return false, err
	}
	return false, ctx.Err()
}
