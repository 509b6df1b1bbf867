package database

import (
	"cmp"
	"context"
	"strings"

	"github.com/uptrace/bun"
)

// NamespaceKind is the Kind of a namespace's claim. It is never the Kind of an entry.
const NamespaceKind Kind = "namespace"

// ClaimState describes how a claim relates to its owner.
type ClaimState string

// The states of a claim.
const (
	// Current means that the owner writes new files to the directory.
	Current ClaimState = "current"
	// Earlier means that the owner has moved on from the directory, but its files are still there.
	Earlier ClaimState = "earlier"
	// Staged means that the owner is a table that no commit has created yet.
	Staged ClaimState = "staged"
	// Dropped means that the owner was removed from the catalog. It may be registered again.
	Dropped ClaimState = "dropped"
	// Released means that the claim has ended, but credentials for the directory may still be
	// valid.
	Released ClaimState = "released"
	// Unchecked means that the owner's metadata names the directory, but no release has checked
	// whether the owner may use it. The claim has no effect.
	Unchecked ClaimState = "unchecked"
	// Refused means that an Unchecked claim failed the check. It has no effect either.
	Refused ClaimState = "refused"
)

// Purpose is the reason for a claim.
type Purpose string

// The purposes of a claim.
const (
	// ForLocation is the location of a table, view or namespace.
	ForLocation Purpose = "location"
	// ForData is a directory for data files, such as write.data.path.
	ForData Purpose = "data"
	// ForMetadata is a directory for metadata files, such as write.metadata.path.
	ForMetadata Purpose = "metadata"
	// ForFile is a single metadata file outside those directories.
	ForFile Purpose = "file"
)

// Check records whether a server has verified that a claim's owner may use the directory. Only
// directories from properties need this, because every release has checked locations.
type Check string

// The values of Check.
const (
	// CheckUnknown marks a claim written by release 0.4, which checked new directories but trusted
	// those inherited from earlier releases.
	CheckUnknown Check = ""
	// CheckSkipped means that no check has passed, for example because the server issued no
	// credentials.
	CheckSkipped Check = "skipped"
	// CheckPassed means that the owner may use the directory.
	CheckPassed Check = "passed"
)

// Claim records that a directory belongs to a table, view or namespace.
type Claim struct {
	ID string
	// OwnerID is the ID of the entry or namespace. A staged table has a random ID.
	OwnerID string
	Kind    Kind
	State   ClaimState
	Purpose Purpose
	Check   Check
	// Path is the directory as returned by files.Store.Resolve. Location is the same directory as
	// spelled in the metadata.
	Path, Location string
	// Namespace and Name are the owner's current or last name. They are empty if the owner was
	// dropped by a node whose release predates claims. In a merged claim, which stands for several
	// purged tables, Name has a * where their names differ.
	Namespace []string
	Name      string
	// UUID is the UUID of a dropped table or view. It is empty if the table was purged.
	UUID string
	// Principal identifies the principal that staged the table. It is "*" in a merged claim.
	Principal string
	// Version is the entry version whose metadata the claims reflect, or 0 if the metadata hasn't
	// been read.
	Version int64
	// ReviewAt is when [Reader.ClaimsToReview] starts returning the claim, in Unix milliseconds.
	// Zero means never.
	ReviewAt int64
}

// IsLive reports whether the owner is in the catalog.
func (c Claim) IsLive() bool { return c.State == Current || c.State == Earlier }

// claimRow stores bytes rather than text, so that database encodings and collations don't apply.
type claimRow struct {
	bun.BaseModel `bun:"table:iceberg_claims,alias:c"`

	ID        string     `bun:"id,pk"`
	OwnerID   string     `bun:"owner_id"`
	Kind      Kind       `bun:"kind"`
	State     ClaimState `bun:"state"`
	Purpose   Purpose    `bun:"purpose"`
	PathKey   []byte     `bun:"path_key"`
	Path      []byte     `bun:"path"`
	Location  []byte     `bun:"location"`
	Namespace []byte     `bun:"namespace"`
	Name      []byte     `bun:"name"`
	UUID      []byte     `bun:"uuid"`
	Principal []byte     `bun:"principal"`
	Version   int64      `bun:"version"`
	ReviewAt  int64      `bun:"review_at"`
	// CheckResult holds a Check, or duplicates the Unchecked and Refused states. It takes
	// precedence, because release 0.4 overwrote those states in State when it changed the owner.
	CheckResult string `bun:"check_result"`

	// A live owner's name is read from its own row, so renames don't have to update claims.
	LiveNamespace string `bun:"live_namespace,scanonly"`
	LiveName      string `bun:"live_name,scanonly"`
}

func newClaimRow(c Claim) *claimRow {
	if c.IsLive() {
		c.Namespace, c.Name = nil, ""
	}
	result := string(c.Check)
	if c.State == Unchecked || c.State == Refused {
		result = string(c.State)
	}
	return &claimRow{
		ID: c.ID, OwnerID: c.OwnerID, Kind: c.Kind, State: c.State, Purpose: c.Purpose,
		PathKey: []byte(pathKey(c.Path)), Path: []byte(c.Path), Location: []byte(c.Location),
		Namespace: []byte(EncodeNamespace(c.Namespace)), Name: []byte(c.Name), UUID: []byte(c.UUID), Principal: []byte(c.Principal),
		Version: c.Version, ReviewAt: c.ReviewAt, CheckResult: result,
	}
}

func (row *claimRow) claim() Claim {
	c := Claim{
		ID: row.ID, OwnerID: strings.ReplaceAll(row.OwnerID, archiveMark, "-"), Kind: row.Kind, State: row.State, Purpose: row.Purpose,
		Path: string(row.Path), Location: string(row.Location), Name: cmp.Or(row.LiveName, string(row.Name)),
		UUID: string(row.UUID), Principal: string(row.Principal), Version: row.Version, ReviewAt: row.ReviewAt, Check: Check(row.CheckResult),
	}
	if state := ClaimState(row.CheckResult); state == Unchecked || state == Refused {
		c.State, c.Check = state, CheckSkipped
	}
	if namespace := cmp.Or(row.LiveNamespace, string(row.Namespace)); namespace != "" {
		c.Namespace = strings.Split(namespace, separator)
	} else if c.IsLive() {
		c.State = Dropped
	}
	return c
}

// LockClaims takes the global claims lock until the transaction ends. It is global because
// overlapping directories have no common row to lock. Take it before any other lock.
func (tx *Tx) LockClaims(ctx context.Context) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	// Update the row instead of only locking it. Otherwise a stricter isolation level would hide
	// the previous holder's claims.
	if _, err := tx.writer.ExecContext(ctx, "UPDATE iceberg_claim_lock SET changes = changes + 1 WHERE id = 1"); err != nil {
		return tx.WrapError("lock claims", err)
	}
	return nil
}

// PutClaim inserts c if it has no ID, and otherwise replaces the claim with that ID.
func (tx *Tx) PutClaim(ctx context.Context, c Claim) (err error) {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	if c.ID == "" {
		c.ID = newID()
		_, err = tx.writer.NewInsert().Model(newClaimRow(c)).Exec(ctx)
	} else {
		_, err = tx.writer.NewUpdate().Model(newClaimRow(c)).WherePK().Exec(ctx)
	}
	if err != nil {
		return tx.WrapError("store claim", err)
	}
	return nil
}

// DeleteClaims deletes claims one at a time, because MySQL may lock unrelated rows for a list of
// IDs.
func (tx *Tx) DeleteClaims(ctx context.Context, claims ...Claim) error {
	for _, c := range claims {
		if err := tx.beginOnce(); err != nil {
			return err
		}
		if _, err := tx.writer.NewDelete().Table("iceberg_claims").Where("id = ?", c.ID).Exec(ctx); err != nil {
			return tx.WrapError("delete claim", err)
		}
	}
	return nil
}
