package claims

import (
	"context"
	"slices"
	"sync"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// authorizeReading returns an error unless the principal may read the owners of all claims.
func (k *Keeper) authorizeReading(ctx context.Context, location string, claims []database.Claim) error {
	abandoned := k.abandonedAmong(claims)
	for _, claim := range claims {
		// Skip a claim whose owner was purged or is unknown.
		if claim.State == database.Dropped && claim.UUID == "" && !k.isolates(location) {
			continue
		}
		access, err := k.accessToClaim(ctx, claim)
		if err != nil {
			return err
		}
		if access >= readAccess {
			continue
		}
		if empty, err := abandoned.has(ctx, claim); err != nil {
			return err
		} else if !empty {
			return fault.New(fault.Forbidden, "Not authorized to use %s: it belongs to %s", location, describeOwner(claim))
		}
	}
	return nil
}

// AuthorizeReadingFile returns an error if a file belongs to a table or view that the principal may
// not read. It ignores the entry whose ID is exceptID.
func (k *Keeper) AuthorizeReadingFile(ctx context.Context, r *database.Reader, exceptID, location string) error {
	if !k.hasRules() {
		return nil
	}
	file, err := k.files.Resolve(location)
	if err != nil {
		return fault.New(fault.Invalid, "Cannot read file: %s: %w", location, err)
	}
	if err := k.AwaitRecord(ctx); err != nil {
		return err
	}
	claims, err := k.claimsAbove(ctx, r, file)
	if err != nil {
		return err
	}
	return k.authorizeReading(ctx, location, slices.DeleteFunc(claims, func(claim database.Claim) bool {
		// Without credentials, anyone can name any directory in a property, and doing so must not
		// lock out the real owner.
		isChecked := claim.Purpose == database.ForLocation || claim.Purpose == database.ForFile || k.isolates(location)
		return claim.OwnerID == exceptID || !isChecked
	}))
}

// authorizeLocation rejects a new location that overlaps the location of a table or view that the
// principal may not read. With credentials, the stricter rules of authorizeIsolatedDir apply
// instead.
//
// Directly inside the namespace's directory, where the catalog places new tables and views, only an
// identical location is rejected. Otherwise a table located at that directory would prevent other
// principals from creating tables.
func (k *Keeper) authorizeLocation(ctx context.Context, r *database.Reader, p *Plan, f database.Claim) error {
	if slices.ContainsFunc(p.held, func(held database.Claim) bool { return held.Path == f.Path && held.Purpose == database.ForLocation }) {
		return nil
	}
	around, err := k.claimsAround(ctx, r, f.Path)
	if err != nil {
		return err
	}
	p.checked, p.seen = append(p.checked, f), append(p.seen, around...)
	inNamespaceDir := false
	if p.Namespace != nil {
		parent, err := k.files.Resolve(k.defaultDir(p.ID.Namespace, p.Namespace))
		inNamespaceDir = err == nil && files.ParentFolder(f.Path) == parent
	}
	return k.authorizeReading(ctx, f.Location, slices.DeleteFunc(around, func(other database.Claim) bool {
		return isNamespaceClaim(other) || p.isOwn(other) || other.Purpose != database.ForLocation || inNamespaceDir && other.Path != f.Path
	}))
}

// authorizedIO is the file IO for scan planning. It denies access to manifests that belong to a
// table or view that the principal may not read.
type authorizedIO struct {
	iceio.IO
	ctx    context.Context
	keeper *Keeper
	// own is the resolved location of the table.
	own string
	// checked holds the directories outside own whose manifests the principal may read.
	checked map[string]bool
	// mu protects checked. It is held during a check, so that concurrent downloads from one
	// directory share a single check.
	mu sync.Mutex
}

// Open implements iceio.IO.
func (s *authorizedIO) Open(location string) (iceio.File, error) {
	if err := s.authorize(location); err != nil {
		return nil, err
	}
	return s.IO.Open(location)
}

// authorize returns an error if the principal may not read a manifest.
func (s *authorizedIO) authorize(location string) error {
	file, err := s.keeper.files.Resolve(location)
	if err != nil {
		return nil // Open reports the error to the client
	}
	dir := files.ParentFolder(file)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.checked[dir] && !slices.Contains(files.ParentFolders(file), s.own) {
		if err := s.keeper.AuthorizeReadingFile(s.ctx, s.keeper.db.Read(), "", location); err != nil {
			return err
		}
		s.checked[dir] = true
	}
	return nil
}

// ManifestIO returns the file IO for planning a scan of the table at location. If access to
// manifests is restricted, it also returns the authorization check itself, so that the caller can
// apply it to cached manifests.
func (k *Keeper) ManifestIO(ctx context.Context, location string) (_ iceio.IO, authorize func(location string) error) {
	storage := k.files.IO(ctx)
	own, err := k.files.Resolve(location)
	if !k.hasRules() || err != nil {
		return storage, nil
	}
	// A principal with credentials may have altered the location in the file.
	if k.isolates(location) {
		own = ""
	}
	checked := &authorizedIO{IO: storage, ctx: ctx, keeper: k, own: own, checked: map[string]bool{}}
	return checked, checked.authorize
}
