// Package claims records which folders belong to each table, view and namespace. From these claims, it decides who may use a
// folder, which folders the credentials for a table cover, and which files the catalog may delete.
//
// A request that names folders calls [Keeper.Plan], and then [Keeper.Lock] and [Keeper.Store] in its transaction. [Keeper.Run]
// records and checks the folders of earlier releases in the background.
package claims

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/outside"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
)

// Config configures a Keeper. Only Credentials is optional.
type Config struct {
	// Warehouse is the default location of tables and views, without a final slash.
	Warehouse   string
	Credentials *Issuer
	// AwaitPurges returns when a new claim on a folder would stop no purge.
	AwaitPurges func(ctx context.Context, r *database.Reader, dir database.Claim) error
	// PrepareRegistration returns when no deletion is removing the files of an existing metadata file with these folders.
	PrepareRegistration func(ctx context.Context, r *database.Reader, file entry.File, dirs []database.Claim) (LockFunc, error)
	Logger              *slog.Logger
	Now                 func() time.Time
}

// LockFunc keeps the result of a check valid until a transaction ends, or restarts the transaction.
type LockFunc func(context.Context, *database.Tx) error

// Keeper keeps the claims of a catalog. It is safe for concurrent use.
type Keeper struct {
	config  Config
	db      *database.DB
	files   *files.Store
	outside *outside.Finder
	// rules is atomic, because Run may start before SetRules is called.
	rules atomic.Pointer[Rules]
	// recording has a value while RecordOnce runs. isRecorded is true after recordFromDatabase has succeeded.
	recording  chan struct{}
	isRecorded atomic.Bool
	// hasUnreadMetadata is true if an outage has kept the keeper from reading the metadata of a table.
	hasUnreadMetadata atomic.Bool
	// resumeAfter has, for a database.Lag, the ID of the entry at which recordEntries has given up.
	resumeAfter sync.Map
	// firstScan is closed by endFirstReading, after the first attempt to read the metadata of all tables.
	firstScan    chan struct{}
	endFirstScan func()
	urgentChecks chan urgentCheck
	// hasPendingCheck is true if an urgent check has left a claim for the next turn of Run.
	hasPendingCheck atomic.Bool
}

// NewKeeper returns a Keeper. It reads neither the database nor the storage.
func NewKeeper(db *database.DB, store *files.Store, config Config) *Keeper {
	firstScan := make(chan struct{})
	return &Keeper{
		config: config, db: db, files: store, outside: outside.NewFinder(),
		recording: make(chan struct{}, 1), urgentChecks: make(chan urgentCheck),
		firstScan: firstScan, endFirstScan: sync.OnceFunc(func() { close(firstScan) }),
	}
}
