package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/catalog/internal/entry"
	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// dirCheck accepts or refuses all claims on one resolved folder. Thousands of tables can have the same data path, so it reads
// the claims around the folder once, and searches the storage once.
type dirCheck struct {
	keeper  *Keeper
	path    string
	selects func(database.Claim) bool
	// isFinal is true if a table without files in the folder is refused now. Otherwise it waits for the next turn, because
	// a table of its namespace may get the folder in the meantime, and then shares it.
	isFinal bool

	around claimList
	// contenders has the few claims of around that decide about overlaps.
	contenders claimList
	// accepted has the spellings of the folder that a table of the namespace may use for certain.
	accepted map[string]bool
	contents map[string]*dirContent
	// unknownTables has the results of findUnknownTable by spelling.
	unknownTables map[string]string
	// isTaken is true if an effective claim keeps other namespaces out of the folder.
	isTaken bool

	refused []RefusedFolder
	// isPending is true if a claim needs another turn.
	isPending bool
}

// verdict is the result of the check of a claim.
type verdict struct {
	claim database.Claim
	// reason is empty if the claim is accepted. state is then the state for a claim that had no effect.
	reason string
	state  database.ClaimState
}

// run checks the claims. If the storage fails for a table, run continues with the others, and returns that error at the end.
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
			case isStorageFailure(err) && f.contents[claim.Location] != nil && failures < maxFailures: // only the files of this table fail
				failure, failures = err, failures+1
			case err != nil:
				return cmp.Or(f.store(ctx, verdicts), err)
			case v.reason == awaitsOthers: // Run repeats the check until it has read all metadata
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

// awaitsVerdict reports whether a check can change a claim. No credentials reach a local folder, so its effective claims need none.
func awaitsVerdict(claim database.Claim) bool {
	return !keepsOthersOut(claim) || needsCheck(claim) && !files.IsLocal(claim.Path)
}

func isStorageFailure(err error) bool {
	return fault.Is(err, fault.Unavailable) || fault.Is(err, fault.Denied)
}

// isEvidence reports whether the checks of live tables may still need the claim of a staged or dropped table. A refusal
// deletes such a claim, so it waits for those checks.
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
		// Of two owners, at least one differs from the owner of the checked claim.
		g := group{database.EncodeNamespace(o.Namespace), o.Purpose == database.ForLocation}
		if len(owners[g]) < 2 && !slices.Contains(owners[g], o.OwnerID) && f.counts(o) {
			owners[g], f.contenders = append(owners[g], o.OwnerID), append(f.contenders, o)
		}
	}
	return distrustOldClaims(ctx, r, f.around)
}

// counts reports whether a claim around the folder can show an owner of its files.
func (f *dirCheck) counts(o database.Claim) bool {
	return !f.keeper.containsWarehouse(o) && (!isNamespaceClaim(o) || database.IsWithin(o.Path, f.path))
}

// findOverlap returns the reason why the claims of others forbid the folder, or an empty text.
func (f *dirCheck) findOverlap(claim database.Claim) string {
	if f.keeper.containsWarehouse(claim) {
		return "it contains the warehouse"
	}
	for _, other := range f.contenders {
		isShared := slices.Equal(other.Namespace, claim.Namespace) && (other.Purpose != database.ForLocation || wasProbablyChecked(claim))
		if other.OwnerID != claim.OwnerID && !isShared {
			return fmt.Sprintf("it overlaps with %s of the %s %s", other.Location, other.Kind, cmp.Or(ownerName(other), "that was dropped"))
		}
	}
	return ""
}

// judge returns the verdict of the database and the storage on a claim.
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
		v.reason = fmt.Sprint("the files of the table cannot be read: ", err)
	}
	if v.reason == "" && (claim.IsLive() || !isEffective(claim)) {
		f.accepted[claim.Location] = true
	}
	return v, nil
}

// findUnknownTable describes a table in the storage that has none of the claims around the folder, or returns an empty text.
func (f *dirCheck) findUnknownTable(claim database.Claim) string {
	if _, isKnown := f.unknownTables[claim.Location]; !isKnown {
		known := slices.DeleteFunc(f.around.held(), func(o database.Claim) bool { return isDistrusted(o) || !f.counts(o) })
		f.unknownTables[claim.Location] = f.contents[claim.Location].otherTable(func(dir string) bool {
			return slices.ContainsFunc(known, func(o database.Claim) bool { return hasMetadataIn(o, dir) })
		})
	}
	return f.unknownTables[claim.Location]
}

// judgeByMetadata compares the content of the folder with the metadata of a claim's owner.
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
	// A table whose metadata is unread may name the same folder. Until that is known, each file that is not the owner's may be foreign.
	if err == nil && !isEffective(claim) && k.hasUnreadMetadata.Load() && (reason != "" || !k.ownsAllFiles(ctx, file, content)) {
		reason = awaitsOthers
	}
	return state, reason, err
}

// store stores verdicts, and reports the refusals.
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
		if !f.isTaken { // a request may have claimed the folder since the check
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
			f.keeper.config.Logger.WarnContext(ctx, "a folder from an earlier release was not claimed; credentials will not cover it",
				slog.String("table", ownerName(v.claim)), slog.String("folder", v.claim.Location), slog.String("reason", v.reason))
		}
	}
	return nil
}

// storeVerdict returns false if the verdict no longer applies, because a request or another node has changed the claim.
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
		if e == nil { // an earlier release has dropped the table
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
