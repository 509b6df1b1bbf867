// Package claims records which directories belong to each table, view and namespace. It uses these
// claims to decide who may use a directory, which directories a table's credentials cover, and
// which files the catalog may delete.
//
// A request that names directories calls [Keeper.Plan], then [Keeper.Lock] and [Keeper.Store] in
// its transaction. In the background, [Keeper.Run] records and checks directories inherited from
// earlier releases. Start reading at plan.go; docs/server/storage.md#access introduces the terms.
//
// # Claiming a directory
//
// Credentials grant access to every object in a directory until they expire, and clients choose the
// directories. With a role and a rules file, a request that introduces a directory therefore needs
// these additional permissions:
//
//   - None, if the directory is empty and unowned.
//   - create for the table in another namespace, if the directory lies only within that namespace's
//     location.
//   - read and write on the root namespace, if it has files but no owner, as on a first
//     registerTable, or is outside catalog.locations.
//   - read and write on each table or view in the same namespace whose directory it overlaps, even
//     a staged or dropped one. A dropped table is checked under its last name.
//
// Regardless of permissions, a directory is rejected if it:
//
//   - Overlaps a directory of a table or view in another namespace, because both teams would lose
//     their credentials. The next section has the exceptions.
//   - Is empty but recently belonged to a table in another namespace. It becomes available once
//     that table's last credentials expire: catalog.vending.lifetime plus one minute after the drop
//     or release.
//   - Contains the warehouse or a namespace's location, because its credentials would cover future
//     tables.
//
// A metadata file can be registered only if its name ends in .metadata.json, because a client with
// credentials could overwrite a file with any other name. Setting a namespace's location requires
// create in the namespace that owns the directory, plus read and write on the tables inside it.
//
// # Dropped and staged tables
//
// Registering a dropped table, in any namespace, requires read and write on the dropped table and
// restores all its claims.
//
// A table that is recreated with the same name and directories takes ownership of any files left
// there. If another table is renamed to that name instead, ownership passes only when the renamed
// table is itself dropped without a purge. A new table also takes ownership of the files of tables
// that the same principal staged in its directories.
//
// If a new table uses a directory where a dropped table left files, its purge deletes only files
// that its own metadata references, as does cleanup under
// write.metadata.delete-after-commit.enabled. With a rules file, these deletions also require read
// and write on the dropped table's last name. Otherwise the files remain, and the server logs a
// warning.
//
// # Shared directories
//
// Credentials allow only what the principal may do with every table and view that shares the
// directory. The more tables share it, including those dropped without a purge, the slower their
// requests get.
//
// A purge doesn't delete files in a shared directory, so credentials for it still require
// permissions on the purged table. The catalog remembers the names of up to eight purged tables per
// directory, and merges older ones into a pattern such as tmp_*. The principal then needs a rule
// that covers every name matching the pattern.
//
// # Files outside the claims
//
// Clients other than Java get no credentials for a table whose current snapshot has files outside
// its directories, and the server logs the first such file. They also get none if the search for
// such files fails because a manifest is corrupt, access to one is denied, or there are over
// 100,000 manifests. Java still gets credentials, because since 1.10 it uses its own keys for other
// directories. If storage is unavailable or the search takes over 20 seconds, the client gets a
// 503, and its retry resumes the search.
//
// # Limits
//
//   - AWS limits the session token to 4,096 bytes, according to its Go SDK's changelog. The server
//     can't predict a token's size, so it may accept a move and then fail to get credentials. Use
//     shorter paths or release an old one.
//   - Without a role, a table can move any number of times. If a role is set later, credentials
//     cover at most its eight most recent former directories. It keeps its claims on older ones,
//     which still keep other tables out.
//   - A view keeps claims on its eight most recent former locations. Older ones hold only outdated
//     definitions and have no owner.
//   - Table and namespace names can contain any character, but a client-chosen location containing
//     *, ? or ${ gets credentials only on AWS. Other stores can't escape these characters in a
//     policy.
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
