package metadata

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"github.com/onceberg/onceberg/internal/metadata/cache"
	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/history"
	"github.com/onceberg/onceberg/internal/metadata/storage"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
	"github.com/onceberg/onceberg/runtime"
)

// Reader reads a catalog's metadata files. It caches 128 MiB of recently used files, and concurrent
// requests for a stored file share a single read. Behind [LimitRequests], each read is charged
// against the server's limit before it allocates memory. A Reader is safe for concurrent use.
//
// Handlers should return its errors unchanged. Their status is:
//
//   - 503 if storage fails, a stored file is missing, or the server is busy;
//   - 500 if storage denies access, or a stored file is corrupt, too large or in a location that
//     open rejects;
//   - 404 or 400 if a file being registered is missing or unusable.
type Reader struct {
	open   func(ctx context.Context, location string) (fs.File, error)
	cached *cache.Cache[fileSlot, fileVersion, storedFile]
	ruleOf func(location string) cacheRule
	// isWarehouse is false for an application's open function, which may use the request's
	// transaction. A request calls that only from its handler, for one file at a time.
	isWarehouse bool
}

// cacheRule says when a cached file may be used.
type cacheRule int

const (
	// cacheWhileUnchanged opens the file on every request, and compares its size and modification
	// time.
	cacheWhileUnchanged cacheRule = iota
	// cacheByLocation is for immutable files, which are opened only on a cache miss.
	cacheByLocation
	// cacheNever is for files whose changes the Reader can't detect.
	cacheNever
)

// fileSlot identifies a file's cache entry.
type fileSlot struct {
	location string
	isView   bool
}

// fileVersion is a cache key that changes when the file is replaced.
type fileVersion struct {
	fileSlot
	size, modified int64
}

// Slot implements [cache.Key].
func (v fileVersion) Slot() fileSlot { return v.fileSlot }

// storedFile is a table or a view.
type storedFile struct {
	table *Table
	view  *View
}

func (f storedFile) size() int64 {
	if f.table != nil {
		return f.table.engine.Size()
	}
	return int64(cap(f.view.text))
}

// NewReader returns a Reader that opens files with open, which must reject locations that the
// catalog may not use. The open function must return [fs.ErrNotExist] only if the file definitely
// does not exist, and [fs.ErrPermission] if storage denies access.
//
// Every request opens its file and calls Stat so that the cache can detect a replaced file. Read is
// called only on a cache miss. [Commit.Apply] may also open the files in a table's metadata log,
// one at a time.
func NewReader(open func(ctx context.Context, location string) (fs.File, error)) *Reader {
	return &Reader{
		open:   open,
		cached: cache.New[fileSlot, fileVersion](cache.DefaultSize, storedFile.size),
		ruleOf: func(string) cacheRule { return cacheWhileUnchanged },
	}
}

// LoadTable returns a stored table for the loadTable operation. If the file is missing, Iceberg's
// Java client gets the 404 it has expected since version 1.11. Other clients get 503, because they
// would take a 404 to mean that the table does not exist.
//
// Unlike [Reader.ParseTable], it skips validation against the table spec, which is faster and lets
// a commit repair an invalid table.
func (r *Reader) LoadTable(ctx context.Context, fileLocation string) (*Table, error) {
	file, err := r.load(ctx, fileSlot{location: fileLocation}, storage.ExpectsNotFound(runtime.RequestHeader(ctx, storage.ClientHeader)))
	return file.table, err
}

// LoadTableForCommit is like [Reader.LoadTable], but never returns a 4xx, which would make the
// client delete the files of a commit that may already have been applied.
func (r *Reader) LoadTableForCommit(ctx context.Context, fileLocation string) (*Table, error) {
	file, err := r.load(ctx, fileSlot{location: fileLocation}, false)
	if err == nil { // a commit that changes nothing responds with this file
		runtime.WroteMetadata(ctx, fileLocation, file.table.text)
	}
	return file.table, err
}

// ReadMetadata is the hook for [runtime.Config.ReadMetadata], which makes a keyed commit as cheap for a
// large table as for a small one. The caller must not modify the result.
func (r *Reader) ReadMetadata(ctx context.Context, fileLocation string) ([]byte, error) {
	file, err := r.loadCached(ctx, fileSlot{location: fileLocation})
	if err != nil {
		return nil, err
	}
	return file.table.text, nil
}

// LoadView returns a stored view.
func (r *Reader) LoadView(ctx context.Context, fileLocation string) (*View, error) {
	file, err := r.load(ctx, fileSlot{fileLocation, true}, false)
	return file.view, err
}

// ParseTable reads and validates the file named in a registerTable request. It accepts the files
// that Iceberg's Java library can read, which may be compressed.
func (r *Reader) ParseTable(ctx context.Context, fileLocation string) (*Table, error) {
	text, err := r.readNew(ctx, fileLocation)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	table, err := newTable(tables.ParseFile(fileLocation, text))
	return table.withReader(r), err
}

// ParseView reads and validates the file named in a registerView request.
func (r *Reader) ParseView(ctx context.Context, fileLocation string) (*View, error) {
	text, err := r.readNew(ctx, fileLocation)
	if err != nil {
		return nil, storage.ResponseError(err)
	}
	return newView(views.ParseFile(fileLocation, text))
}

// CacheCommit replaces a cached table with its next version, saving the next request from parsing
// it. Call it after writing the file for next, with a nil previous for a new table. There is
// nothing to undo on rollback, because every file has a unique location. It also calls
// [runtime.WroteMetadata].
func (r *Reader) CacheCommit(ctx context.Context, previous, next *Table) {
	runtime.WroteMetadata(ctx, next.fileLocation, next.text)
	if previous != nil {
		r.cached.Remove(fileSlot{location: previous.fileLocation})
	}
	next = next.withReader(r)
	slot := fileSlot{location: next.fileLocation}
	switch r.ruleOf(slot.location) {
	case cacheByLocation:
		r.cached.Put(fileVersion{fileSlot: slot}, storedFile{table: next})
	case cacheWhileUnchanged:
		if file, version, err := r.openFile(ctx, slot); err == nil {
			file.Close()
			r.cached.Put(version, storedFile{table: next})
		}
	}
}

// openFile opens a regular file. Errors are classified by [storage.ReadError].
func (r *Reader) openFile(ctx context.Context, slot fileSlot) (fs.File, fileVersion, error) {
	file, err := r.open(ctx, slot.location)
	if err != nil {
		return nil, fileVersion{}, storage.ReadError(slot.location, err)
	}
	info, err := file.Stat()
	// Object stores often report their files as irregular.
	if err == nil && info.Mode().Type()&^fs.ModeIrregular != 0 {
		err = storage.ErrNotAFile
	}
	if err != nil {
		file.Close()
		return nil, fileVersion{}, storage.ReadError(slot.location, err)
	}
	return file, fileVersion{slot, info.Size(), info.ModTime().UnixNano()}, nil
}

// loggedFiles gives access to the files in metadata logs. r may be nil.
func (r *Reader) loggedFiles() history.Files {
	if r == nil {
		return history.Files{}
	}
	return history.Files{Open: r.openLogged, IsConcurrent: r.isWarehouse}
}

// openLogged opens a file in a table's metadata log.
func (r *Reader) openLogged(ctx context.Context, location string) (fs.File, error) {
	file, _, err := r.openFile(ctx, fileSlot{location: location})
	return file, err
}

// readNew returns the content of a file that a client named. It bypasses the cache, whose files
// haven't been validated.
func (r *Reader) readNew(ctx context.Context, location string) ([]byte, error) {
	file, _, err := r.openFile(ctx, fileSlot{location: location})
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if r.ruleOf(location) == cacheByLocation { // the file may have been repaired
		r.cached.Remove(fileSlot{location: location})
		r.cached.Remove(fileSlot{location: location, isView: true})
	}
	return storage.Read(ctx, location, file, storage.MaxNewFile(ctx))
}

// load returns a stored file, converting any failure into an error response.
func (r *Reader) load(ctx context.Context, slot fileSlot, expectsNotFound bool) (storedFile, error) {
	stored, err := r.loadCached(ctx, slot)
	if fault.Is(err, fault.NotFound) {
		err = storage.MissingMetadataError(slot.location, expectsNotFound)
	}
	return stored, storage.ResponseError(storage.StoredFileError(slot.location, err))
}

// loadCached returns a stored file, from the cache if possible.
func (r *Reader) loadCached(ctx context.Context, slot fileSlot) (storedFile, error) {
	switch r.ruleOf(slot.location) {
	case cacheNever:
		return r.openAndRead(ctx, slot)
	case cacheByLocation:
		return r.cached.Get(ctx, fileVersion{fileSlot: slot}, func() (storedFile, error) { return r.openAndRead(ctx, slot) })
	}
	file, version, err := r.openFile(ctx, slot)
	if err != nil {
		return storedFile{}, err
	}
	defer file.Close()
	return r.cached.Get(ctx, version, func() (storedFile, error) { return r.readStored(ctx, slot, file) })
}

func (r *Reader) openAndRead(ctx context.Context, slot fileSlot) (storedFile, error) {
	file, _, err := r.openFile(ctx, slot)
	if err != nil {
		return storedFile{}, err
	}
	defer file.Close()
	return r.readStored(ctx, slot, file)
}

func (r *Reader) readStored(ctx context.Context, slot fileSlot, file fs.File) (stored storedFile, err error) {
	if err := ctx.Err(); err != nil {
		return stored, storage.ReadError(slot.location, err)
	}
	text, err := storage.Read(ctx, slot.location, file, compression.MaxSize)
	switch {
	case err != nil:
	case slot.isView:
		stored.view, err = storedView(slot.location, text)
	default:
		stored.table, err = storedTable(slot.location, text)
		stored.table = stored.table.withReader(r)
	}
	return stored, err
}

// WriteError converts an error from writing a metadata file or creating a directory into the
// response that clients expect: 400 if storage can never accept the location, 500 if it denies
// access, and 503 otherwise. A [*runtime.Error] keeps its status and message, and nil stays nil.
//
// The result asserts that the request changed nothing, so the handler must return it before storing
// the location.
func WriteError(location string, err error) error {
	if err == nil {
		return nil
	}
	converted := storage.ResponseError(storage.WriteError(location, err))
	known, ok := errors.AsType[*runtime.Error](converted)
	if !ok { // the file exists or the context was canceled; a retry will use a new file name
		return storage.ResponseError(fault.Wrap(converted, fault.Unavailable, "Cannot write file: %s: try again", location))
	}
	// Don't set NotApplied on a 4xx. It isn't needed there, and would also claim that no earlier
	// request applied the commit.
	if known.NotApplied || known.Status < http.StatusInternalServerError {
		return converted
	}
	response := *known // copy it, because the caller may reuse its error
	response.NotApplied = true
	response.Cause = err
	return &response
}
