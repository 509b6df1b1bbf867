package database

import (
	"context"
	"strings"
)

// archiveMark replaces the hyphens in the column owner_id of an archived claim. The index on that column then separates the long
// history of an owner from the few claims that its requests need.
const archiveMark = "_"

func archiveID(ownerID string) string { return strings.ReplaceAll(ownerID, "-", archiveMark) }

// ArchiveClaim hides a stored claim from [Reader.ClaimsOf]. A search by path still returns the claim with its owner.
func (tx *Tx) ArchiveClaim(ctx context.Context, c Claim) error {
	c.OwnerID = archiveID(c.OwnerID)
	return tx.PutClaim(ctx, c)
}

// TransferArchivedClaims gives all archived claims of an owner the owner, state, name, UUID and ReviewAt of another claim.
func (tx *Tx) TransferArchivedClaims(ctx context.Context, ownerID string, to Claim) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	// Few owners have such claims, and MySQL may lock a range of the index for an update that finds no row.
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
