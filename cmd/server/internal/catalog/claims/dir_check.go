package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// dirCheck accepts or refuses all claims on one resolved directory. Thousands of tables can share a
// data path, so it reads the overlapping claims and searches the storage once for all of them.
type dirCheck struct {
	keeper  *Keeper
	path    string
	selects func(database.Claim) bool
	// isFinal says whether to refuse a table that has no files in the directory. Otherwise its
	// claim waits for the next pass, because another table in its namespace may be granted the
	// directory in the meantime, and the two can then share it.
	isFinal bool

	around claimList
	// contenders is a small subset of around that is enough to detect overlaps.
	contenders claimList
	// accepted records the spellings of the directory that tables in the namespace are known to be
	// allowed to use.
	accepted map[string]bool
	contents map[string]*dirContent
	// unknownTables caches the results of findUnknownTable by spelling.
	unknownTables map[string]string
	// isTaken is true once an effective claim keeps other namespaces out of the directory.
	isTaken bool

	refused []RefusedFolder
	// isPending is true if a claim needs another pass.
	isPending bool
}

// verdict is the result of checking a claim.
type verdict struct {
	claim database.Claim
	// reason is empty if the claim is accepted. In that case, state is the new state for a claim
	// that had no effect before.
	reason string
	state  database.ClaimState
}

// run checks the claims. If the storage fails for one table, it continues with the others and
// returns that error at the end.
func (f *dirCheck) run(ctx context.Context) (failure error) {
	f.accepted, f.contents, f.unknownTables = map[string]bool{}, map[string]*dirContent{}, map[string]string{}
	if err := f.readAround(ctx, f.keeper.db.Read()); err != nil {
		return err
	}
	var queue claimList
	for _, claim := range f.around {
		if claim.Path == f.path && f.selects(claim) && awaitsVerdict(claim) {
			queue = append(queue, claim)
		}
	}
	failures := 0
	for batch := range slices.Chunk(queue, upkeepBatch) {
		var verdicts []verdict
		for _, claim := range batch {
			v, err := f.judge(ctx, claim)
			switch {
			// The directory was listed, so the failure is limited to this table's files.
			case isStorageFailure(err) && f.contents[claim.Location] != nil && failures < maxFailures:
				failure, failures = err, failures+1
			case err != nil:
				return cmp.Or(f.store(ctx, verdicts), err)
			case v.reason == awaitsOthers: // Run repeats the check until all metadata is read
			case v.reason == noOwnFiles && !f.isFinal, v.reason != "" && f.isEvidence(claim):
				f.isPending = true
			default:
				verdicts = append(verdicts, v)
			}
		}
		if err := f.store(ctx, verdicts); err != nil {
			return err
		}
	}
	return failure
}

// awaitsVerdict reports whether a check could change the claim. Effective claims on local
// directories need no check, since no credentials reach them.
func awaitsVerdict(claim database.Claim) bool {
	return !keepsOthersOut(claim) || needsCheck(claim) && !files.IsLocal(claim.Path)
}

func isStorageFailure(err error) bool {
	return fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Denied)
}

// isEvidence reports whether claim belongs to a staged or dropped table and may still be needed to
// check live tables. Refusing such a claim deletes it, so the refusal waits for those checks.
func (f *dirCheck) isEvidence(claim database.Claim) bool {
	return isEffective(claim) && !claim.IsLive() && (f.keeper.hasUnreadMetadata.Load() || slices.ContainsFunc(f.around, func(o database.Claim) bool {
		return o.State == database.Unchecked || o.IsLive() && needsCheck(o)
	}))
}

func (f *dirCheck) readAround(ctx context.Context, r *database.Reader) (err error) {
	if f.around, err = r.ClaimsAround(ctx, f.path); err != nil {
		return err
	}
	type group struct {
		namespace  string
		isLocation bool
	}
	owners := map[group][]string{}
	f.contenders = nil
	for _, o := range f.around {
		// Two owners per group are enough: at least one differs from the checked claim's owner.
		g := group{database.EncodeNamespace(o.Namespace), o.Purpose == database.ForLocation}
		if len(owners[g]) < 2 && !slices.Contains(owners[g], o.OwnerID) && f.counts(o) {
			owners[g], f.contenders = append(owners[g], o.OwnerID), append(f.contenders, o)
		}
	}
	return distrustOldClaims(ctx, r, f.around)
}

// counts reports whether an overlapping claim indicates who owns the directory's files.
func (f *dirCheck) counts(o database.Claim) bool {
	return !f.keeper.containsWarehouse(o) && (!isNamespaceClaim(o) || database.IsWithin(o.Path, f.path))
}

// findOverlap returns the reason why other owners' claims rule out the directory, or "".
func (f *dirCheck) findOverlap(claim database.Claim) string {
	if f.keeper.containsWarehouse(claim) {
		return "it contains the warehouse"
	}
	for _, other := range f.contenders {
		isShared := slices.Equal(other.Namespace, claim.Namespace) && (other.Purpose != database.ForLocation || wasProbablyChecked(claim))
		if other.OwnerID != claim.OwnerID && !isShared {
			return fmt.Sprintf("it overlaps %s, which belongs to the %s %s", other.Location, other.Kind, cmp.Or(ownerName(other), "that was dropped"))
		}
	}
	return ""
}

// judge checks a claim against the database and the storage.
func (f *dirCheck) judge(ctx context.Context, claim database.Claim) (v verdict, err error) {
	if v = (verdict{claim: claim, reason: f.findOverlap(claim)}); v.reason != "" {
		return v, nil
	}
	if _, isKnown := f.accepted[claim.Location]; !isKnown {
		f.accepted[claim.Location] = files.IsLocal(f.path) || slices.ContainsFunc(f.around, func(o database.Claim) bool {
			return o.IsLive() && !needsCheck(o) && covers(o, claim) && f.counts(o)
		})
	}
	if !f.accepted[claim.Location] && f.contents[claim.Location] == nil {
		f.contents[claim.Location], err = f.keeper.search(ctx, claim)
	}
	switch {
	case err != nil, isEffective(claim) && f.accepted[claim.Location]:
	case isEffective(claim) && !isDistrusted(claim):
		v.reason = f.findUnknownTable(claim)
	default:
		var e *database.Entry
		if e, err = f.keeper.db.Read().EntryByID(ctx, claim.OwnerID); e == nil {
			return verdict{claim: claim, reason: "the table was dropped"}, err
		}
		v.state, v.reason, err = f.judgeByMetadata(ctx, e, claim)
	}
	if isStorageFailure(err) || ctx.Err() != nil {
		return v, errors.Join(err, ctx.Err())
	}
	if err != nil {
		v.reason = fmt.Sprint("the table's files cannot be read: ", err)
	}
	if v.reason == "" && (claim.IsLive() || !isEffective(claim)) {
		f.accepted[claim.Location] = true
	}
	return v, nil
}

// findUnknownTable describes a table whose metadata is in the storage but that none of the
// overlapping claims accounts for. It returns "" if there is none.
func (f *dirCheck) findUnknownTable(claim database.Claim) string {
	if _, isKnown := f.unknownTables[claim.Location]; !isKnown {
		known := slices.DeleteFunc(f.around.held(), func(o database.Claim) bool { return isDistrusted(o) || !f.counts(o) })
		f.unknownTables[claim.Location] = f.contents[claim.Location].otherTable(func(dir string) bool {
			return slices.ContainsFunc(known, func(o database.Claim) bool { return hasMetadataIn(o, dir) })
		})
	}
	return f.unknownTables[claim.Location]
}

// judgeByMetadata compares the directory's contents with the metadata of the claim's owner.
func (f *dirCheck) judgeByMetadata(ctx context.Context, e *database.Entry, claim database.Claim) (state database.ClaimState, reason string, err error) {
	k := f.keeper
	stored, release, err := entry.ReadInBackground(ctx, k.files, e.Kind, e.MetadataLocation)
	defer release()
	if err != nil {
		return "", "", err
	}
	file, err := stored.File()
	if err != nil {
		return "", "", err
	}
	if state = database.Earlier; k.dirsOf(file).index(claim.Location) >= 0 {
		state = database.Current
	}
	if f.accepted[claim.Location] {
		return state, "", nil
	}
	content := f.contents[claim.Location]
	reason, err = k.checkContent(ctx, file, claim, content)
	// A table whose metadata hasn't been read yet may name the same directory. Until it has been,
	// any file that the owner doesn't reference may be that table's.
	if err == nil && !isEffective(claim) && k.hasUnreadMetadata.Load() && (reason != "" || !k.ownsAllFiles(ctx, file, content)) {
		reason = awaitsOthers
	}
	return state, reason, err
}

// store saves the verdicts, and collects and logs the refusals.
func (f *dirCheck) store(ctx context.Context, verdicts []verdict) error {
	if len(verdicts) == 0 {
		return nil
	}
	var stored []verdict
	err := f.keeper.db.Write(ctx, func(tx *database.Tx) error {
		stored = nil
		if err := tx.LockClaims(ctx); err != nil {
			return err
		}
		if !f.isTaken { // a request may have claimed the directory since the check
			if err := f.readAround(ctx, &tx.Reader); err != nil {
				return err
			}
		}
		for _, v := range verdicts {
			if isStored, err := f.storeVerdict(ctx, tx, &v); err != nil {
				return err
			} else if isStored {
				stored = append(stored, v)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, v := range stored {
		f.isTaken = f.isTaken || v.reason == ""
		if v.reason == "" || files.IsLocal(f.path) {
			continue
		}
		f.refused = append(f.refused, RefusedFolder{ownerName(v.claim), v.claim.Location, v.reason})
		if v.claim.State != database.Refused && f.keeper.config.Credentials != nil {
			f.keeper.config.Logger.WarnContext(ctx, "a directory configured under an earlier release was not claimed; credentials will not cover it",
				slog.String("table", ownerName(v.claim)), slog.String("folder", v.claim.Location), slog.String("reason", v.reason))
		}
	}
	return nil
}

// storeVerdict saves v. It returns false if v no longer applies because a request or another node
// changed the claim.
func (f *dirCheck) storeVerdict(ctx context.Context, tx *database.Tx, v *verdict) (bool, error) {
	e, err := tx.LockEntry(ctx, v.claim.OwnerID)
	if err != nil {
		return false, err
	}
	found, err := tx.ClaimsWithID(ctx, v.claim.ID)
	if err != nil || len(found) == 0 || !awaitsVerdict(found[0]) || isEffective(v.claim) && !isEffective(found[0]) {
		return false, err
	}
	claim := found[0]
	if !isEffective(claim) {
		if e == nil { // dropped by an earlier release
			return false, tx.DeleteClaims(ctx, claim)
		}
		v.reason, claim.State = cmp.Or(v.reason, f.findOverlap(claim)), v.state
	}
	switch {
	case v.reason == "":
		claim.Check = database.CheckPassed
	case e == nil:
		return true, tx.DeleteClaims(ctx, claim)
	default:
		claim.State = database.Refused
	}
	return true, tx.PutClaim(ctx, claim)
}
