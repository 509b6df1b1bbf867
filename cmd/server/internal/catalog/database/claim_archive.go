package database

import (
	"context"
	"strings"
)

// archiveMark replaces the hyphens in an archived claim's owner_id. That lets the index on the
// column separate an owner's long history from the few claims that its requests need.
const archiveMark = "_"

func archiveID(ownerID string) string { return strings.ReplaceAll(ownerID, "-", archiveMark) }

// ArchiveClaim hides a stored claim from [Reader.ClaimsOf]. Searches by path still return it, with
// its owner.
func (tx *Tx) ArchiveClaim(ctx context.Context, c Claim) error {
	c.OwnerID = archiveID(c.OwnerID)
	return tx.PutClaim(ctx, c)
}

// TransferArchivedClaims copies the owner, state, name, UUID and ReviewAt of to into all archived
// claims of ownerID.
func (tx *Tx) TransferArchivedClaims(ctx context.Context, ownerID string, to Claim) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	// Check first: few owners have archived claims, and MySQL may take a gap lock for an update
	// that matches no rows.
	exists, err := tx.writer.NewSelect().Table("iceberg_claims").Where("owner_id = ?", archiveID(ownerID)).Exists(ctx)
	if exists {
		row := newClaimRow(to)
		_, err = tx.writer.NewUpdate().Table("iceberg_claims").
			Set("owner_id = ?", archiveID(to.OwnerID)).Set("state = ?", row.State).Set("review_at = ?", row.ReviewAt).
			Set("namespace = ?", row.Namespace).Set("name = ?", row.Name).Set("uuid = ?", row.UUID).
			Where("owner_id = ?", archiveID(ownerID)).Exec(ctx)
	}
	if err != nil {
		return tx.WrapError("transfer archived claims", err)
	}
	return nil
}
