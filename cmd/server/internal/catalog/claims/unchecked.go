package claims

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// A table's metadata can name directories outside its location: write.data.path,
// write.metadata.path and those in the metadata-log. If a directory wasn't checked when it was
// named, nobody knows whether that principal could use it. The table gets it only if neither the
// database nor the storage shows another owner. Three stored states await that check:
//
//   - State Unchecked: the directory was found in existing metadata. The claim keeps nobody out, so
//     a request for that directory is treated as if it had no owner.
//   - CheckSkipped: the claim was stored on trust, for example by a server that issues no
//     credentials. It keeps others out.
//   - CheckUnknown: the claim has no stored result. It keeps others out, and was probably checked,
//     unless its table predates all claims. The check and drops treat those as CheckSkipped.
//
// The check runs in the background, and a claim grants no credentials or permissions until it
// passes. A directory is refused in these cases, of which only 1 and 2 apply to CheckUnknown:
//
//  1. It overlaps any directory of a table in another namespace, or contains the warehouse or
//     another namespace's location.
//  2. The storage has an unknown table's metadata files in or around it. A table that was dropped
//     without a claim leaves no other trace.
//  3. It overlaps the location of another table or view in the same namespace, or contains that
//     namespace's location.
//  4. It has files, and the table uses none of them.
//  5. It has more than maxListedFiles files, so the server can't search all of it.
//
// A request that needs such a directory moves its check to the front and waits up to maxCheckWait.
// If the check is still pending:
//
//   - A request for credentials gets 503 for any claim stored as CheckUnknown, because clients may
//     already rely on the directory. In the other states, it continues without the directory.
//   - A drop gets 503 if the table would lose the directory.
//   - A request that names a new directory inside it gets 503, unless the state is Unchecked.

// RefusedFolder is a directory that failed its check. See catalog.RefusedFolder for the fields.
type RefusedFolder struct{ Owner, Location, Reason string }

// CheckFolders checks all claims that haven't passed a check, and returns those it refused. If the
// storage fails for one directory, it checks the rest and then returns that error.
func (k *Keeper) CheckFolders(ctx context.Context) ([]RefusedFolder, error) {
	if err := k.recordFromDatabase(ctx); err != nil {
		return nil, err
	}
	return k.readAndCheck(ctx, database.Changed, func(database.Claim) bool { return true })
}

// deniedAdvice tells an operator what to do when the storage denies the check access.
const deniedAdvice = "allow the server to list and read this directory and the metadata directories above it; " +
	"until then, requests to drop its tables or get credentials for them may fail with 503"

const (
	// maxFailures is the number of consecutive directory or file failures after which the whole
	// storage is assumed to be down, and the pass ends.
	maxFailures = 16
	// checkPasses allows a second pass for tables without files, and a third for the dropped tables
	// that wait for them.
	checkPasses = 3
	// maxCheckWait is how long a request waits for the directories it needs to be checked.
	// maxUrgentChecks limits how many it can ask for.
	maxCheckWait, maxUrgentChecks = 2 * time.Second, 8
)

// worseError returns the first non-nil error, but prefers b if a is only a fault.Denied.
func worseError(a, b error) error {
	if b != nil && fault.Is(a, fault.Denied) {
		return b
	}
	return cmp.Or(a, b)
}

// isDue reports whether the server checks a claim automatically. Refused claims are rechecked only
// at an administrator's request.
func (k *Keeper) isDue(claim database.Claim) bool {
	return claim.State == database.Unchecked || k.config.Credentials != nil && needsCheck(claim)
}

// checkDirs accepts or refuses the selected claims. If one directory fails, it continues with the
// rest and then returns that error.
func (k *Keeper) checkDirs(ctx context.Context, selects func(database.Claim) bool) (refused []RefusedFolder, failure error) {
	claims, err := k.db.Read().ClaimsWithoutCheck(ctx)
	if err != nil {
		return nil, err
	}
	// Map order is random, so the same failing directories can't cut every run short.
	open := map[string]bool{}
	for _, claim := range claims {
		if selects(claim) && awaitsVerdict(claim) {
			open[claim.Path] = true
		}
	}
	var mu sync.Mutex
	var consecutiveFailures atomic.Int32
	for pass := 0; pass < checkPasses && len(open) > 0; pass++ {
		var checks errgroup.Group
		checks.SetLimit(upkeepReads)
		paths, reported := slices.Collect(maps.Keys(open)), map[[2]string]bool{}
		for _, dir := range refused {
			reported[[2]string{dir.Owner, dir.Location}] = true
		}
		isPending := func(claim database.Claim) bool {
			return selects(claim) && !reported[[2]string{ownerName(claim), claim.Location}]
		}
		for i, path := range paths {
			if consecutiveFailures.Load() >= maxFailures || ctx.Err() != nil {
				break
			}
			if i%(10*upkeepBatch) == 0 {
				k.config.Logger.InfoContext(ctx, "checking the directories of existing tables and views", slog.Int("done", i), slog.Int("total", len(paths)))
			}
			checks.Go(func() error {
				check := &dirCheck{keeper: k, path: path, selects: isPending, isFinal: pass > 0}
				err := check.run(ctx)
				mu.Lock()
				defer mu.Unlock()
				refused = append(refused, check.refused...)
				if err != nil || !check.isPending {
					delete(open, path)
				}
				if consecutiveFailures.Add(1); err == nil {
					consecutiveFailures.Store(0)
				}
				failure = worseError(failure, err)
				return nil
			})
		}
		_ = checks.Wait() // errors are collected in failure
	}
	slices.SortFunc(refused, func(a, b RefusedFolder) int {
		return cmp.Or(cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.Location, b.Location))
	})
	return refused, cmp.Or(ctx.Err(), failure)
}

// wasProbablyChecked reports whether a claim is CheckUnknown. Such a claim is refused only if the
// directory has another owner, since its table may have very many files there, or none yet. Call
// distrustOldClaims before basing a verdict on it.
func wasProbablyChecked(claim database.Claim) bool { return claim.Check == database.CheckUnknown }

// isDistrusted reports whether claim is a live owner's effective claim that was never checked.
func isDistrusted(claim database.Claim) bool {
	return claim.IsLive() && needsCheck(claim) && !wasProbablyChecked(claim)
}

// distrustOldClaims changes CheckUnknown to CheckSkipped for tables that predate all claims,
// because their directories were recorded on trust.
func distrustOldClaims(ctx context.Context, r *database.Reader, claims []database.Claim) error {
	if !slices.ContainsFunc(claims, func(claim database.Claim) bool { return needsCheck(claim) && wasProbablyChecked(claim) }) {
		return nil
	}
	oldest, err := r.OldestClaimID(ctx)
	for i, claim := range claims {
		// IDs are time-ordered, except for those of staged tables, which are random and are
		// recognized by their Principal.
		if needsCheck(claim) && claim.OwnerID < oldest && claim.Principal == "" {
			claims[i].Check = database.CheckSkipped
		}
	}
	return err
}

// isUnproven reports whether a stored claim keeps others out, but grants its owner no credentials
// or permissions until it has been checked.
func (k *Keeper) isUnproven(claim database.Claim) bool {
	return claim.ID != "" && needsCheck(claim) && k.isolates(claim.Path)
}

func unprovenError(claim database.Claim) error {
	return fault.New(fault.Unavailable, "Cannot use %s yet: this directory was configured under an earlier release, and the server has not checked it", claim.Location)
}

// AwaitCheck waits until dropping an entry wouldn't lose any claim that is still unchecked, and
// returns a fault.Unavailable error if that takes too long. Only a live table's metadata can prove
// that the files in such a directory are its own. Call it before the transaction begins.
func (k *Keeper) AwaitCheck(ctx context.Context, id entry.Identifier, kind database.Kind) error {
	if k.config.Credentials == nil || !k.hasRules() {
		return nil
	}
	r := k.db.Read()
	e, err := entry.Find(ctx, r, id)
	if e == nil || e.Kind != kind {
		return err
	}
	if err := k.recordIfUnread(ctx, e); err != nil {
		return err
	}
	open, err := k.readAfterChecks(ctx, func() ([]database.Claim, error) {
		claims, err := r.ClaimsOf(ctx, e.ID)
		if err == nil {
			err = distrustOldClaims(ctx, r, claims)
		}
		return slices.DeleteFunc(claims, func(claim database.Claim) bool {
			return !k.isolates(claim.Path) || claim.State != database.Unchecked && !isDistrusted(claim)
		}), err
	})
	if err == nil && len(open) > 0 {
		return unprovenError(open[0])
	}
	return err
}

// recordIfUnread records the directories of an entry whose metadata was never read. It ignores
// storage failures, because dropping the table may be the only way to resolve them.
func (k *Keeper) recordIfUnread(ctx context.Context, e *database.Entry) error {
	claims, err := k.db.Read().ClaimsOf(ctx, e.ID)
	if err != nil || claimList(claims).version() > 0 {
		return err
	}
	found, err := k.findDirs(ctx, e, true)
	if isStorageFailure(err) {
		return nil
	}
	if err != nil {
		return err
	}
	// Detach from ctx, which may carry the request's transaction.
	detached, cancel := context.WithTimeout(context.Background(), maxRecordWait)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	return k.db.Write(detached, func(tx *database.Tx) error { return k.storeFoundDirs(detached, tx, []*entryDirs{found}) })
}

// urgentCheck asks Run to check a directory immediately, because a request needs it.
type urgentCheck struct {
	path string
	done chan struct{}
}

// readAfterChecks returns the result of read. If some of the claims are due for a check, it
// requests urgent checks, waits briefly, and reads again.
func (k *Keeper) readAfterChecks(ctx context.Context, read func() ([]database.Claim, error)) (claimList, error) {
	claims, err := read()
	var checks []urgentCheck
	for _, claim := range claims {
		if len(checks) < maxUrgentChecks && k.isDue(claim) && k.isolates(claim.Path) &&
			!slices.ContainsFunc(checks, func(check urgentCheck) bool { return check.path == claim.Path }) {
			checks = append(checks, urgentCheck{claim.Path, make(chan struct{})})
		}
	}
	if err != nil || len(checks) == 0 {
		return claims, err
	}
	waiting, cancel := context.WithTimeout(ctx, maxCheckWait)
	defer cancel()
	for _, check := range checks {
		select {
		case k.urgentChecks <- check:
		case <-waiting.Done():
		}
	}
	for _, check := range checks {
		select {
		case <-check.done:
		case <-waiting.Done():
		}
	}
	return read()
}

// runUrgentChecks serves the requests from readAfterChecks until ctx is done. Each check gets its
// own goroutine, so that an unresponsive directory doesn't delay the others.
func (k *Keeper) runUrgentChecks(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-k.firstScan: // another table may name the same directory
	}
	var running sync.WaitGroup
	defer running.Wait()
	var calls singleflight.Group
	for {
		select {
		case <-ctx.Done():
			return
		case check := <-k.urgentChecks:
			running.Go(func() {
				defer close(check.done)
				_, _, _ = calls.Do(check.path, func() (any, error) {
					dir := &dirCheck{keeper: k, path: check.path, selects: k.isDue}
					// The claim stays due, so Run retries it and reports any failure.
					if dir.run(ctx) != nil || dir.isPending {
						k.hasPendingCheck.Store(true)
					}
					return nil, nil
				})
			})
		}
	}
}
