package history

import (
	"context"
	"errors"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

var errNoTrace = errors.New("the table would show no trace of the transaction if it had already been applied")

// RuleOutTransaction returns nil if one table's history shows that a whole transaction was never
// applied. commit is the transaction's change to that table, and has passed [RuleOut].
//
// RuleOut accepts a commit that was applied and then discarded, for example by a rollback and an
// expiry. The transaction's other tables may still use its files, so this function also looks for
// such a commit, as far as the log reaches. It cannot notice that the table was registered again
// at an earlier file.
func RuleOutTransaction(ctx context.Context, commit *tables.Commit, current *tables.Table, files Files) error {
	identity, err := current.Identity()
	if err != nil {
		return err
	}
	if !commit.AddsSnapshots() || commit.AssertsOtherUUID(identity.UUID) {
		return errNoTrace
	}
	evidence, err := commit.EvidenceIn(current)
	if err != nil {
		return err
	}
	isDecidedBySequence := evidence == tables.Predates || commit.IsOrdered() && evidence != tables.Unused
	if isDecidedBySequence || commit.Creates() || files.Open == nil {
		return nil
	}

	s := search{commit: commit, uuid: identity.UUID, files: files}
	if s.log, err = current.PreviousLocations(); err != nil {
		return err
	}
	if s.hasParent, err = commit.HasParentIn(current); err != nil {
		return err
	}
	return s.readAhead(ctx, s.scanForDiscarded)
}

// scanForDiscarded reads the log back to the commit's base, and returns [ErrApplied] if a version
// contains the commit. Unlike scan, it continues past versions that show no sign of the commit.
func (s search) scanForDiscarded(ctx context.Context, open Open) error {
	hasSeenParent := s.hasParent
	for _, location := range s.log {
		v, err := s.examine(ctx, location, open)
		switch {
		// Cleanup removes the oldest files first, so the log ends here.
		case fault.Is(err, fault.NotFound):
			return nil
		case err != nil:
			return err
		case v.evidence == tables.Present:
			return ErrApplied
		case v.evidence == tables.Predates, hasSeenParent && !v.hasParent:
			return nil
		}
		hasSeenParent = v.hasParent
	}
	return nil
}
