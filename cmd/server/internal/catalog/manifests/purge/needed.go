package purge

import (
	"cmp"
	"context"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/snapshots"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

// NeededFiles calls check with batches of the files that are needed to read a table's snapshots,
// and returns check's first error. Unlike [Table], it omits older metadata files and files that a
// manifest marks as deleted.
//
// Each file is reported before the files it references, so check decides whether a missing manifest
// matters.
func NeededFiles(ctx context.Context, t *tables.Table, files iceio.IO, check func(locations []string) error) (err error) {
	defer recoverFromDecoder(t, &err)
	s, err := t.Parts()
	if err != nil {
		return err
	}
	needed := &fileBatcher{process: check, seen: map[string]bool{}, omitsDeleted: true}
	needed.add(manifestLists(s)...)
	needed.add(s.StatisticsFiles()...)
	if err := needed.finishStep(); err != nil {
		return err
	}

	found, err := allManifests(ctx, s, files, func(error) {})
	if err != nil {
		return err
	}
	for _, manifest := range found {
		needed.add(manifest.FilePath())
	}
	if err := needed.finishStep(); err != nil {
		return err
	}

	ahead := readahead.New(files, snapshots.SmallManifests(found))
	defer ahead.Close()
	for _, manifest := range found {
		err := needed.addListedFiles(ctx, manifest, ahead)
		if isUnreadable(err) {
			continue
		}
		if err != nil || needed.err != nil {
			return cmp.Or(needed.err, err)
		}
	}
	return needed.finishStep()
}
