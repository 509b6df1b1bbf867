// Package claims records which directories belong to each table, view and namespace. It uses these
// claims to decide who may use a directory, which directories a table's credentials cover, and
// which files the catalog may delete.
//
// A request that names directories calls [Keeper.Plan], then [Keeper.Lock] and [Keeper.Store] in
// its transaction. In the background, [Keeper.Run] records and checks directories inherited from
// earlier releases. Start reading at plan.go; isolation.go lists the rules for sharing.
package claims

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/outside"
)

// Config configures a Keeper. Only Credentials is optional.
type Config struct {
	// Warehouse is the default location of tables and views, without a trailing slash.
	Warehouse   string
	Credentials *Issuer
	// AwaitPurges blocks until no pending purge would be obstructed by a new claim on dir.
	AwaitPurges func(ctx context.Context, r *database.Reader, dir database.Claim) error
	// PrepareRegistration blocks until no deletion is removing files that the registered metadata
	// file may reference in dirs.
	PrepareRegistration func(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (LockFunc, error)
	Logger              *slog.Logger
	Now                 func() time.Time
}

// LockFunc takes the locks that keep an earlier check valid until the transaction ends, or restarts
// the transaction if it no longer is.
type LockFunc func(context.Context, *database.Tx) error

// Keeper manages a catalog's claims. It is safe for concurrent use.
type Keeper struct {
	config  Config
	db      *database.DB
	files   *files.Store
	outside *outside.Finder
	// rules is atomic, because Run may start before SetRules is called.
	rules atomic.Pointer[Rules]
	// recording is a semaphore held by RecordOnce. isRecorded is set once recordFromDatabase has
	// succeeded.
	recording  chan struct{}
	isRecorded atomic.Bool
	// hasUnreadMetadata is true if an outage prevented reading some table's metadata.
	hasUnreadMetadata atomic.Bool
	// resumeAfter maps a database.Lag to the ID of the entry at which recordEntries gave up.
	resumeAfter sync.Map
	// firstScan is closed by endFirstScan, after the first attempt to read every table's metadata.
	firstScan    chan struct{}
	endFirstScan func()
	urgentChecks chan urgentCheck
	// hasPendingCheck is true if an urgent check left a claim for Run's next iteration.
	hasPendingCheck atomic.Bool
}

// NewKeeper returns a Keeper. It doesn't access the database or the storage.
func NewKeeper(db *database.DB, store *files.Store, config Config) *Keeper {
	firstScan := make(chan struct{})
	return &Keeper{
		config: config, db: db, files: store, outside: outside.NewFinder(),
		recording: make(chan struct{}, 1), urgentChecks: make(chan urgentCheck),
		firstScan: firstScan, endFirstScan: sync.OnceFunc(func() { close(firstScan) }),
	}
}
