package database

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/uptrace/bun"
)

const (
	// maxPathKey is the number of bytes of a path that are indexed. Every supported database can
	// index keys of this length.
	maxPathKey = 1024
	// maxListLength is the maximum number of values in an IN list.
	maxListLength = 500
)

// pathKey returns the indexed form of a path. A directory's key is a prefix of the keys of all
// paths inside it. Keys are truncated, so long paths can share one.
func pathKey(path string) string {
	key := strings.TrimSuffix(path, "/") + "/"
	return key[:min(len(key), maxPathKey)]
}

// IsWithin reports whether path equals dir or is below it. Both must come from files.Store.Resolve.
func IsWithin(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, dir)
	return ok && (rest == "" || rest[0] == '/' || dir == "/")
}

// ClaimsAbove returns the claims that contain any of the resolved paths, sorted by ID.
func (r *Reader) ClaimsAbove(ctx context.Context, paths ...string) ([]Claim, error) {
	return r.searchClaims(ctx, paths, false)
}

// ClaimsAround returns the claims that contain or are inside any of the resolved paths, sorted by
// ID.
func (r *Reader) ClaimsAround(ctx context.Context, paths ...string) ([]Claim, error) {
	return r.searchClaims(ctx, paths, true)
}

func (r *Reader) searchClaims(ctx context.Context, paths []string, alsoInside bool) ([]Claim, error) {
	found := map[string]Claim{}
	search := func(where string, args ...any) error {
		claims, err := r.selectClaims(ctx, 0, where, args...)
		for _, c := range claims {
			if slices.ContainsFunc(paths, func(p string) bool { return IsWithin(p, c.Path) || alsoInside && IsWithin(c.Path, p) }) {
				found[c.ID] = c
			}
		}
		return err
	}
	for keys := range slices.Chunk(keysAbove(paths), maxListLength) {
		if err := search("c.path_key IN (?)", bun.List(keys)); err != nil {
			return nil, err
		}
	}
	for _, path := range paths {
		if key := pathKey(path); alsoInside && len(key) < maxPathKey {
			// "0" is the byte after "/". Each range gets its own query, because with OR, query
			// planners choose less reliably between the index and a full scan.
			if err := search("c.path_key > ? AND c.path_key < ?", []byte(key), []byte(key[:len(key)-1]+"0")); err != nil {
				return nil, err
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b Claim) int { return strings.Compare(a.ID, b.ID) }), nil
}

// keysAbove returns the keys of the paths and all their ancestors.
func keysAbove(paths []string) (keys [][]byte) {
	seen := map[string]bool{}
	for _, path := range paths {
		key := pathKey(path)
		for i := range len(key) {
			if prefix := key[:i+1]; (key[i] == '/' || i == len(key)-1) && !seen[prefix] {
				seen[prefix] = true
				keys = append(keys, []byte(prefix))
			}
		}
	}
	return keys
}

// ClaimsOf returns an owner's claims, sorted by ID, omitting those archived by [Tx.ArchiveClaim].
func (r *Reader) ClaimsOf(ctx context.Context, ownerID string) ([]Claim, error) {
	return r.selectClaims(ctx, 0, "c.owner_id = ?", ownerID)
}

// ClaimsWithID returns the claim with the given ID, or an empty slice.
func (r *Reader) ClaimsWithID(ctx context.Context, id string) ([]Claim, error) {
	return r.selectClaims(ctx, 0, "c.id = ?", id)
}

// ClaimsToReview returns up to limit claims whose ReviewAt has passed.
func (r *Reader) ClaimsToReview(ctx context.Context, now time.Time, limit int) ([]Claim, error) {
	return r.selectClaims(ctx, limit, "c.review_at > 0 AND c.review_at <= ?", now.UnixMilli())
}

// NamespaceClaims returns the claims of all namespaces. It scans the whole table.
func (r *Reader) NamespaceClaims(ctx context.Context) ([]Claim, error) {
	return r.selectClaims(ctx, 0, "c.kind = ?", NamespaceKind)
}

// ClaimsWithoutCheck returns the ForData and ForMetadata claims that haven't passed a check. It
// scans the whole table.
func (r *Reader) ClaimsWithoutCheck(ctx context.Context) ([]Claim, error) {
	return r.selectClaims(ctx, 0, "c.purpose IN (?, ?) AND c.check_result <> ?", ForData, ForMetadata, CheckPassed)
}

// OldestClaimID returns the smallest claim ID, or "" if there are no claims. Claim and entry IDs
// are both time-ordered, so they can be compared.
func (r *Reader) OldestClaimID(ctx context.Context) (id string, err error) {
	if err := r.db.NewRaw("SELECT COALESCE(MIN(id), '') FROM iceberg_claims LIMIT 1").Scan(ctx, &id); err != nil {
		return "", r.WrapError("read oldest claim", err)
	}
	return id, nil
}

// selectClaims returns up to limit claims, sorted by ID. A limit of 0 means no limit.
func (r *Reader) selectClaims(ctx context.Context, limit int, where string, args ...any) ([]Claim, error) {
	var rows []claimRow
	const owner = "REPLACE(c.owner_id, '" + archiveMark + "', '-')"
	// Subqueries keep the query plan independent of the other tables' statistics.
	err := r.db.NewSelect().Model(&rows).ColumnExpr("?TableColumns").
		ColumnExpr("(SELECT e.name FROM iceberg_tables AS e WHERE e.id = "+owner+") AS live_name").
		ColumnExpr("(SELECT n.name FROM iceberg_namespaces AS n WHERE n.id = "+
			"COALESCE((SELECT e.namespace_id FROM iceberg_tables AS e WHERE e.id = "+owner+"), c.owner_id)) AS live_namespace").
		Where(where, args...).Limit(int64(limit)).Scan(ctx)
	if err != nil {
		return nil, r.WrapError("read claims", err)
	}
	claims := make([]Claim, len(rows))
	for i := range rows {
		claims[i] = rows[i].claim()
	}
	slices.SortFunc(claims, func(a, b Claim) int { return strings.Compare(a.ID, b.ID) })
	return claims, nil
}

// Lag selects entries whose claims may be incomplete because they were written by a node whose
// release predates claims.
type Lag string

// Each Lag is an SQL condition. An entry lags if none of its claims satisfies it.
const (
	// Unclaimed entries have no claim.
	Unclaimed Lag = "1 = 1"
	// Unread entries have no claim that was derived from their metadata.
	Unread Lag = "c.version > 0"
	// Changed entries have had a commit since their claims were compared with their metadata.
	Changed Lag = "c.version = e.version"
)

// LaggingEntries returns up to limit entries that have the given lag and an ID greater than after,
// sorted by ID.
func (r *Reader) LaggingEntries(ctx context.Context, lag Lag, after string, limit int) ([]*Entry, error) {
	var entries []*Entry
	q := r.db.NewSelect().Model(&entries).
		Where("NOT EXISTS (SELECT 1 FROM iceberg_claims AS c WHERE c.owner_id = e.id AND ?)", bun.Safe(lag))
	if err := q.Where("e.id > ?", after).Order("e.id").Limit(int64(limit)).Scan(ctx); err != nil {
		return nil, r.WrapError("look for entries without claims", err)
	}
	return entries, nil
}
