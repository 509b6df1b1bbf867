package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/wait"
)

const (
	// upkeepBatch is the number of entries per transaction, and of claims per review.
	upkeepBatch = 100
	// upkeepReads is the number of metadata files read, or directories checked, in parallel.
	upkeepReads = 8
	// upkeepInterval is the time between reviews, and the retry delay after a failure.
	upkeepInterval = time.Minute
	// maxRecordWait is how long a request waits for recordFromDatabase.
	maxRecordWait = 10 * time.Second
)

// recordFromDatabase adds the claims that can be derived from the database alone.
func (k *Keeper) recordFromDatabase(ctx context.Context) error {
	if err := k.recordNamespaces(ctx); err != nil {
		return err
	}
	if err := k.recordEntries(ctx, database.Unclaimed); err != nil {
		return err
	}
	k.isRecorded.Store(true)
	return nil
}

// RecordOnce adds the claims that can be derived from the database alone, unless an earlier or
// concurrent call has succeeded.
func (k *Keeper) RecordOnce(ctx context.Context) error {
	select {
	case k.recording <- struct{}{}:
		defer func() { <-k.recording }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if k.isRecorded.Load() {
		return nil
	}
	return k.recordFromDatabase(ctx)
}

// AwaitRecord waits until every location has a claim. Call it before any decision that depends on
// other owners' claims, and before the transaction begins.
func (k *Keeper) AwaitRecord(ctx context.Context) error {
	if k.isRecorded.Load() {
		return nil
	}
	// Detach from ctx, which may carry the request's transaction.
	detached, cancel := context.WithTimeout(context.Background(), maxRecordWait)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	if err := k.RecordOnce(detached); err != nil {
		return fault.Wrap(fmt.Errorf("record table directories: %w", err), fault.Unavailable,
			"The server is still recording the directories of existing tables; nothing was changed")
	}
	return nil
}

// Run backfills and checks missing claims, then periodically removes claims that no longer have
// files, until ctx is done.
func (k *Keeper) Run(ctx context.Context) {
	var urgent sync.WaitGroup
	defer urgent.Wait()
	urgent.Go(func() { k.runUrgentChecks(ctx) })
	lags := []database.Lag{database.Unread}
	if k.config.Credentials != nil { // the database doesn't show which release made a commit
		lags = append(lags, database.Changed)
	}
	for isComplete := false; ; {
		err := k.RecordOnce(ctx)
		if err == nil && (k.hasPendingCheck.Swap(false) || !isComplete) {
			for _, lag := range lags {
				_, failure := k.readAndCheck(ctx, lag, k.isDue)
				err = worseError(err, failure)
			}
			isComplete = err == nil
		}
		if fault.Is(err, fault.Denied) {
			err = fmt.Errorf("%w; %s", err, deniedAdvice)
		}
		if err = errors.Join(err, k.reviewClaims(ctx)); err != nil && ctx.Err() == nil {
			k.config.Logger.WarnContext(ctx, "failed to update directory claims; the server will retry", slog.Any("cause", err))
		}
		if wait.For(ctx, upkeepInterval) != nil {
			return
		}
	}
}

// readAndCheck records the directories in the metadata files of lagging entries, then checks the
// selected claims. The check runs even if the storage failed to return some files.
func (k *Keeper) readAndCheck(ctx context.Context, lag database.Lag, selects func(database.Claim) bool) ([]RefusedFolder, error) {
	readErr := k.recordEntries(ctx, lag)
	k.hasUnreadMetadata.Store(readErr != nil && !fault.Is(readErr, fault.Denied))
	k.endFirstScan()
	if readErr != nil && !isStorageFailure(readErr) {
		return nil, readErr
	}
	refused, err := k.checkDirs(ctx, selects)
	return refused, worseError(err, readErr)
}

// recordNamespaces brings the namespaces' claims up to date. They also depend on Config.Warehouse,
// which may have changed.
func (k *Keeper) recordNamespaces(ctx context.Context) error {
	claims, err := k.db.Read().NamespaceClaims(ctx)
	if err != nil {
		return err
	}
	all, err := k.db.Read().AllNamespaces(ctx)
	if err != nil {
		return err
	}
	claimed := map[string][]string{}
	for _, claim := range claims {
		claimed[claim.OwnerID] = append(claimed[claim.OwnerID], claim.Path)
	}
	levelsOf := func(encoded string) entry.Levels { return strings.Split(encoded, "\x1f") }
	maps.DeleteFunc(all, func(name string, n *database.Namespace) bool {
		return slices.Equal(claimed[n.ID], k.namespaceClaim(levelsOf(name), n).paths())
	})
	for names := range slices.Chunk(slices.Sorted(maps.Keys(all)), upkeepBatch) {
		err := k.db.Write(ctx, func(tx *database.Tx) error {
			for _, name := range names {
				n, err := tx.Namespace(ctx, levelsOf(name), database.Exclusive)
				if n != nil {
					err = k.StoreNamespace(ctx, tx, levelsOf(name), n)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// recordEntries backfills the claims of all entries with the given lag. For database.Unclaimed it
// reads only the database. If the storage fails for one file, it continues with the rest and
// returns that error at the end.
//
// It gives up after maxFailures consecutive unavailable files. The next call resumes after them, so
// that they can't block the remaining entries forever.
func (k *Keeper) recordEntries(ctx context.Context, lag database.Lag) (failure error) {
	after, skipsSome := "", false
	if id, ok := k.resumeAfter.LoadAndDelete(lag); ok {
		after, skipsSome = id.(string)
	}
	var consecutiveFailures atomic.Int32
	for count := 0; ; count += upkeepBatch {
		entries, err := k.db.Read().LaggingEntries(ctx, lag, after, upkeepBatch)
		if err != nil || len(entries) == 0 && !skipsSome {
			return cmp.Or(err, failure)
		}
		if len(entries) == 0 {
			after, skipsSome = "", false
			continue
		}
		if count%(100*upkeepBatch) == upkeepBatch {
			k.config.Logger.InfoContext(ctx, "recording the directories of existing tables and views", slog.Int("done", count))
		}
		found, failures := make([]*entryDirs, len(entries)), make([]error, len(entries))
		reads, readCtx := errgroup.WithContext(ctx)
		reads.SetLimit(upkeepReads)
		givesUp := false
		for i, e := range entries {
			if givesUp = consecutiveFailures.Load() >= maxFailures; givesUp {
				break
			}
			after = e.ID
			reads.Go(func() (err error) {
				found[i], err = k.findDirs(readCtx, e, lag != database.Unclaimed)
				if consecutiveFailures.Add(1); !fault.Is(err, fault.Unavailable) {
					consecutiveFailures.Store(0)
				}
				if lag != database.Unclaimed && isStorageFailure(err) {
					found[i], failures[i], err = nil, err, nil
				}
				return err
			})
		}
		if err := reads.Wait(); err != nil {
			return err
		}
		if err := k.db.Write(ctx, func(tx *database.Tx) error { return k.storeFoundDirs(ctx, tx, found) }); err != nil {
			return err
		}
		for _, err := range failures {
			failure = worseError(failure, err)
		}
		if givesUp {
			k.resumeAfter.Store(lag, after)
			return failure
		}
	}
}

// entryDirs holds the directories of one version of an entry.
type entryDirs struct {
	entry          *database.Entry
	current, known claimList
	wasRead        bool
}

// findDirs returns e's directories, consulting its metadata file if read is true. It returns nil if
// that file is missing or corrupt.
func (k *Keeper) findDirs(ctx context.Context, e *database.Entry, read bool) (*entryDirs, error) {
	if !read {
		held, err := k.heldDirs(ctx, k.db.Read(), e, nil)
		return &entryDirs{entry: e, current: held}, err
	}
	var file entry.File
	stored, release, err := entry.ReadInBackground(ctx, k.files, e.Kind, e.MetadataLocation)
	defer release()
	if err == nil {
		file, err = stored.File()
	}
	if isStorageFailure(err) || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	if err != nil {
		k.config.Logger.WarnContext(ctx, "failed to record the directories in a metadata file",
			slog.String("location", e.MetadataLocation), slog.Any("cause", err))
		return nil, nil
	}
	known, err := k.knownDirs(ctx, k.db.Read(), e, &file)
	held := known.held()
	current := slices.DeleteFunc(k.dirsOf(file), func(f database.Claim) bool { return !held.contains(f.Path) })
	return &entryDirs{e, current, known, true}, err
}

func (k *Keeper) storeFoundDirs(ctx context.Context, tx *database.Tx, all []*entryDirs) error {
	for _, found := range all {
		if found == nil {
			continue
		}
		e, err := tx.LockEntry(ctx, found.entry.ID)
		if err != nil {
			return err
		}
		stored, err := tx.ClaimsOf(ctx, found.entry.ID)
		if err != nil {
			return err
		}
		// Skip an entry that was dropped, or that someone else has recorded in the meantime.
		if e == nil || len(stored) > 0 && (!found.wasRead || claimList(stored).version() >= found.entry.Version) {
			continue
		}
		owner := database.Claim{OwnerID: e.ID, Kind: e.Kind, State: database.Current}
		if found.wasRead {
			owner.Version = found.entry.Version
		}
		if err := k.putClaims(ctx, tx, owner, stored, found.current, found.known); err != nil {
			return err
		}
	}
	return nil
}

// reviewClaims processes the claims that are due for review. It deletes released claims, and those
// of staged and dropped tables that left no files. The rest are kept as dropped.
func (k *Keeper) reviewClaims(ctx context.Context) error {
	for {
		claims, err := k.db.Read().ClaimsToReview(ctx, k.config.Now(), upkeepBatch)
		if err != nil || len(claims) == 0 {
			return err
		}
		for i := range claims {
			claims[i].ReviewAt = 0
			if claims[i].State == database.Staged {
				claims[i].State = database.Dropped
			}
		}
		abandoned := k.abandonedAmong(claims)
		for _, claim := range claims {
			isEmpty, err := abandoned.has(ctx, claim)
			// After any other error the claim is kept, and a request can still end it.
			if fault.Is(err, fault.Unavailable) {
				return err
			}
			err = k.db.Write(ctx, func(tx *database.Tx) error {
				if isEmpty {
					return tx.DeleteClaims(ctx, claim)
				}
				return tx.PutClaim(ctx, claim)
			})
			if err != nil {
				return err
			}
		}
	}
}
