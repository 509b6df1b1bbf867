package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	goruntime "runtime"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// This file has all access to the files of tables. Replace it to use an object store.

// newLocation returns the location for a new table. It does not contain the table's name, because
// the table can be renamed.
func (s *server) newLocation() string { return "file://" + s.folder + "/" + uuid.NewString() }

// pathOf returns the path of a location in the file system.
func pathOf(location string) string {
	return filepath.Clean(strings.TrimPrefix(strings.TrimPrefix(location, "file://"), "file:"))
}

// createFolders creates the folders of a table. Clients choose locations, so it refuses those
// outside of the server's folder.
func (s *server) createFolders(location string) error {
	relative, err := filepath.Rel(s.folder, pathOf(location))
	if err != nil || !filepath.IsLocal(relative) || strings.HasPrefix(relative, sqliteFile) || checkName(relative) != nil {
		return runtime.Errorf(http.StatusBadRequest, "", "The location of a table must be below file://%s: %q", s.folder, location)
	}
	return errors.Join(
		os.MkdirAll(filepath.Join(s.folder, relative, "metadata"), 0o755),
		os.MkdirAll(filepath.Join(s.folder, relative, "data"), 0o755),
	)
}

func readMetadataFile(location string) ([]byte, error) { return os.ReadFile(pathOf(location)) }

// writeMetadataFile writes a new metadata file and returns its location. previous is the location
// of the table's current file, or empty. If the request's transaction is rolled back, the new file
// is deleted.
func (s *server) writeMetadataFile(ctx context.Context, metadata []byte, previous string) (string, error) {
	var table struct{ Location string }
	if err := json.Unmarshal(metadata, &table); err != nil {
		return "", err
	}
	if err := s.createFolders(table.Location); err != nil {
		return "", err
	}
	location := fmt.Sprintf("%s/metadata/%05d-%s.metadata.json", table.Location, nextVersion(previous), uuid.NewString())
	name := pathOf(location)
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return "", err
	}
	sqlstore.OnRollback(ctx, func() { os.Remove(name) })
	_, err = file.Write(metadata)
	// After a power failure, the database must not name a file that is missing or empty.
	return location, errors.Join(err, file.Sync(), file.Close(), s.syncFolders(name))
}

// nextVersion returns the number at the start of the name of a table's next metadata file.
func nextVersion(previous string) int {
	digits, _, _ := strings.Cut(path.Base(previous), "-")
	if version, err := strconv.Atoi(digits); err == nil {
		return version + 1
	}
	return 0
}

// syncFolders writes the folders above a file to the disk, up to the server's folder.
func (s *server) syncFolders(name string) error {
	for len(name) > len(s.folder) && goruntime.GOOS != "windows" { // Windows cannot sync a folder
		name = filepath.Dir(name)
		folder, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(folder.Sync(), folder.Close()); err != nil {
			return err
		}
	}
	return nil
}
