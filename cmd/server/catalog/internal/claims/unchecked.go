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

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// A table's metadata can name folders outside its location: write.data.path, write.metadata.path
// and those in the metadata-log. If a folder wasn't checked when it was named, nobody knows whether
// that principal could use it. The table gets it only if neither the database nor the storage shows
// another owner. Three stored states await that check:
//
//   - State Unchecked: the folder was found in existing metadata. The claim keeps nobody out, so a
//     request for that folder is treated as if it had no owner.
//   - CheckSkipped: the claim was stored on trust, for example by a server that issues no
//     credentials. It keeps others out.
//   - CheckUnknown: the claim has no stored result. It keeps others out, and was probably checked,
//     unless its table predates all claims. The check and drops treat those as CheckSkipped.
//
// The check runs in the background, and a claim grants no credentials or permissions until it
// passes. A folder is refused in these cases, of which only 1 and 2 apply to CheckUnknown:
//
//  1. It overlaps any folder of a table in another namespace, or contains the warehouse or another
//     namespace's location.
//  2. The storage has an unknown table's metadata files in or around it. A table that was dropped
//     without a claim leaves no other trace.
//  3. It overlaps the location of another table or view in the same namespace, or contains that
//     namespace's location.
//  4. It has files, and the table uses none of them.
//  5. It has more than maxListedFiles files, so the server can't search all of it.
//
// A request that needs such a folder moves its check to the front and waits up to maxCheckWait.
// If the check is still pending:
//
//   - A request for credentials gets 503 for any claim stored as CheckUnknown, because clients may
//     already rely on the folder. In the other states, it continues without the folder.
//   - A drop gets 503 if the table would lose the folder.
//   - A request that names a new folder inside it gets 503, unless the state is Unchecked.

// RefusedFolder is a folder that has failed its check. catalog.RefusedFolder describes the fields.
type RefusedFolder struct{ Owner, Location, Reason string }

// CheckFolders checks all claims that have not passed a check, and returns the refused ones. If the storage fails for a folder, it
// checks the others, and then returns that error.
func (k *Keeper) CheckFolders(ctx context.Context) ([]RefusedFolder, error) {
	if err := k.recordFromDatabase(ctx); err != nil {
		return nil, err
	}
	return k.readAndCheck(ctx, database.Changed, func(database.Claim) bool { return true })
}

// deniedAdvice tells an operator what to do if the storage denies a request of the check.
const deniedAdvice = "allow the server to list and read this folder and the metadata folders above it; " +
	"until then, requests for the credentials of its tables and for their drop can get 503"

const (
	// maxFailures is the number of failed folders or files in a row after which a turn ends, because the whole storage fails.
	maxFailures = 16
	// checkPasses allows a second turn for tables without files, and a third one for the dropped tables that wait for them.
	checkPasses = 3
	// maxCheckWait is how long a request waits for the check of the folders that it needs, and maxUrgentChecks limits their number.
	maxCheckWait, maxUrgentChecks = 2 * time.Second, 8
)

// worseError returns the first error, unless it only reports that the storage refuses the server's keys.
func worseError(a, b error) error {
	if b != nil && fault.Is(a, fault.Denied) {
		return b
	}
	return cmp.Or(a, b)
}

// isDue reports whether the server checks a claim by itself. Only an administrator checks refused claims again.
func (k *Keeper) isDue(claim database.Claim) bool {
	return claim.State == database.Unchecked || k.config.Credentials != nil && needsCheck(claim)
}

// checkDirs accepts or refuses the selected claims. If a folder fails, it continues with the others, and returns that error.
func (k *Keeper) checkDirs(ctx context.Context, selects func(database.Claim) bool) (refused []RefusedFolder, failure error) {
	claims, err := k.db.Read().ClaimsWithoutCheck(ctx)
	if err != nil {
		return nil, err
	}
	open := map[string]bool{} // its order is random, so the same failing folders cannot end each check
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
				k.config.Logger.InfoContext(ctx, "checking the folders of existing tables and views", slog.Int("done", i), slog.Int("total", len(paths)))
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
		_ = checks.Wait() // the checks return no error
	}
	slices.SortFunc(refused, func(a, b RefusedFolder) int {
		return cmp.Or(cmp.Compare(a.Owner, b.Owner), cmp.Compare(a.Location, b.Location))
	})
	return refused, cmp.Or(ctx.Err(), failure)
}

// wasProbablyChecked reports whether a claim is CheckUnknown. Such a claim is refused only if the
// folder has another owner, since its table may have very many files there, or none yet. Call
// distrustOldClaims before basing a verdict on it.
func wasProbablyChecked(claim database.Claim) bool { return claim.Check == database.CheckUnknown }

// isDistrusted reports whether a live table or view has an effective claim that was never checked.
func isDistrusted(claim database.Claim) bool {
	return claim.IsLive() && needsCheck(claim) && !wasProbablyChecked(claim)
}

// distrustOldClaims changes CheckUnknown to CheckSkipped for tables that predate all claims,
// because their folders were recorded on trust.
func distrustOldClaims(ctx context.Context, r *database.Reader, claims []database.Claim) error {
	if !slices.ContainsFunc(claims, func(claim database.Claim) bool { return needsCheck(claim) && wasProbablyChecked(claim) }) {
		return nil
	}
	oldest, err := r.OldestClaimID(ctx)
	for i, claim := range claims {
		// The table is older than all claims. A staged one has a random ID.
		if needsCheck(claim) && claim.OwnerID < oldest && claim.Principal == "" {
			claims[i].Check = database.CheckSkipped
		}
	}
	return err
}

// isUnproven reports whether a stored claim keeps others out, but gives its owner no credentials and no rights before its check.
func (k *Keeper) isUnproven(claim database.Claim) bool {
	return claim.ID != "" && needsCheck(claim) && k.isolates(claim.Path)
}

func unprovenError(claim database.Claim) error {
	return fault.New(fault.Unavailable, "Cannot use %s yet: the server has not checked this folder from an earlier release", claim.Location)
}

// AwaitCheck returns when the drop of an entry would lose no claim that is still unchecked. Only the metadata of a live table can
// show that the files in such a folder are its own. Call it before the transaction begins.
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

// recordIfUnread records the folders of an entry whose metadata was never read. A file that the storage does not return is no
// error, because the drop of its table may be the only way to end that failure.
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
	detached, cancel := context.WithTimeout(context.Background(), maxRecordWait) // ctx can have the transaction of a request
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	return k.db.Write(detached, func(tx *database.Tx) error { return k.storeFoundDirs(detached, tx, []*entryDirs{found}) })
}

// urgentCheck asks Run to check a folder before all others, because a request needs it.
type urgentCheck struct {
	path string
	done chan struct{}
}

// readAfterChecks returns the result of read. If some of these claims await their check, it first waits a short time for it.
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

// runUrgentChecks checks the folders of readAfterChecks until ctx ends. It begins each check at once, so that a silent folder
// delays no other one.
func (k *Keeper) runUrgentChecks(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-k.firstScan: // another table may name the same folder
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
					if dir.run(ctx) != nil || dir.isPending { // the claim stays due, and Run reports a failure
						k.hasPendingCheck.Store(true)
					}
					return nil, nil
				})
			})
		}
	}
}
