package database

import (
	"cmp"
	"context"
	"strings"

	"github.com/uptrace/bun"
)

// NamespaceKind is the Kind in the claim of a namespace. No entry has it.
const NamespaceKind Kind = "namespace"

// ClaimState is the relation between a claim and its owner.
type ClaimState string

// The states of a claim.
const (
	// Current means that the owner puts new files into the folder.
	Current ClaimState = "current"
	// Earlier means that the owner has left the folder. Its files are still there.
	Earlier ClaimState = "earlier"
	// Staged means that the owner is a table that no commit has created yet.
	Staged ClaimState = "staged"
	// Dropped means that the owner has left the catalog. It can be registered again.
	Dropped ClaimState = "dropped"
	// Released means that the claim has ended, but credentials for the folder may still be valid.
	Released ClaimState = "released"
	// Unchecked means that the owner's metadata names the folder, and that no release has checked whether the owner may use it.
	// The claim has no effect.
	Unchecked ClaimState = "unchecked"
	// Refused means that an Unchecked claim has failed the check. It has no effect either.
	Refused ClaimState = "refused"
)

// Purpose is the reason for a claim.
type Purpose string

// The purposes of a claim.
const (
	// ForLocation is the location of a table, view or namespace.
	ForLocation Purpose = "location"
	// ForData is a folder for data files, such as write.data.path.
	ForData Purpose = "data"
	// ForMetadata is a folder for metadata files, such as write.metadata.path.
	ForMetadata Purpose = "metadata"
	// ForFile is a single metadata file outside of these folders.
	ForFile Purpose = "file"
)

// Check tells whether a server has made sure that the owner of a claim may use the folder. Only the folders in properties need
// it, because all releases have checked locations.
type Check string

// The values of Check.
const (
	// CheckUnknown means that release 0.4 has written the claim. That release has checked new folders, but has trusted those of
	// earlier releases.
	CheckUnknown Check = ""
	// CheckSkipped means that no check has passed, for example because the server issued no credentials.
	CheckSkipped Check = "skipped"
	// CheckPassed means that the owner may use the folder.
	CheckPassed Check = "passed"
)

// Claim records that a folder belongs to a table, view or namespace.
type Claim struct {
	ID string
	// OwnerID is the ID of the entry or namespace. A staged table has a random ID.
	OwnerID string
	Kind    Kind
	State   ClaimState
	Purpose Purpose
	Check   Check
	// Path is the folder, from files.Store.Resolve. Location is the same folder as the metadata spells it.
	Path, Location string
	// Namespace and Name are the owner's name today, or its last name. They are empty if a node that knows no claims has
	// dropped the owner. If the claim stands for several purged tables, Name has a star in place of their differences.
	Namespace []string
	Name      string
	// UUID is the UUID of a dropped table or view. It is empty if the table is purged.
	UUID string
	// Principal identifies the principal that has staged a table. If the claim stands for several purged tables, it is a star.
	Principal string
	// Version is the version of the entry whose metadata the claims reflect. It is 0 if the metadata was not read.
	Version int64
	// ReviewAt is the time at which [Reader.ClaimsToReview] returns the claim, in milliseconds since 1970. 0 means never.
	ReviewAt int64
}

// IsLive reports whether the owner is in the catalog.
func (c Claim) IsLive() bool { return c.State == Current || c.State == Earlier }

// claimRow has bytes instead of text, so that no encoding or collation of the database applies.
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
	// CheckResult is a Check, or repeats the states Unchecked and Refused. A node of release 0.4 replaces these states in State
	// when it changes the owner, but does not know this column.
	CheckResult string `bun:"check_result"`

	// The name of a live owner comes from its own row, so a rename changes no claim.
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

// LockClaims makes other transactions that call it wait until this one has ended. Overlapping folders share no row that could
// be locked instead. Call it before any other lock.
func (tx *Tx) LockClaims(ctx context.Context) error {
	if err := tx.beginOnce(); err != nil {
		return err
	}
	// After a lock without a change, a stricter isolation level would hide the claims of the previous holder.
	if _, err := tx.writer.ExecContext(ctx, "UPDATE iceberg_claim_lock SET changes = changes + 1 WHERE id = 1"); err != nil {
		return tx.WrapError("lock the claims", err)
	}
	return nil
}

// PutClaim adds a claim without an ID, or replaces the claim with its ID.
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
		return tx.WrapError("store a claim", err)
	}
	return nil
}

// DeleteClaims deletes claims one by one, because MySQL may lock other rows too for a list of IDs.
func (tx *Tx) DeleteClaims(ctx context.Context, claims ...Claim) error {
	for _, c := range claims {
		if err := tx.beginOnce(); err != nil {
			return err
		}
		if _, err := tx.writer.NewDelete().Table("iceberg_claims").Where("id = ?", c.ID).Exec(ctx); err != nil {
			return tx.WrapError("delete a claim", err)
		}
	}
	return nil
}
