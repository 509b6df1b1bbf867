package claims

import (
	"context"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

// concurrentListings is the number of dropped tables' directories to list in parallel.
const concurrentListings = 32

// abandonedClaims answers Keeper.isAbandoned for a loop over many claims. It prefetches the
// listings of upcoming claims in parallel and lists each directory only once, since many tables can
// share a data directory.
type abandonedClaims struct {
	keeper *Keeper
	// upcoming holds the claims of dropped tables whose listings may be needed next.
	upcoming claimList
	listings map[string]*listing
}

type listing struct {
	isEmpty bool
	err     error
}

func (k *Keeper) abandonedAmong(claims claimList) *abandonedClaims {
	return &abandonedClaims{k, slices.DeleteFunc(claims.inState(database.Dropped), isNamespaceClaim), map[string]*listing{}}
}

// has reports whether a claim is abandoned.
func (a *abandonedClaims) has(ctx context.Context, claim database.Claim) (bool, error) {
	if claim.State != database.Dropped {
		return a.keeper.isAbandoned(ctx, claim)
	}
	if a.listings[listingKey(claim)] == nil {
		count := min(len(a.upcoming), concurrentListings)
		a.list(ctx, append(claimList{claim}, a.upcoming[:count]...))
		a.upcoming = a.upcoming[count:]
	}
	result := a.listings[listingKey(claim)]
	return result.isEmpty, result.err
}

func (a *abandonedClaims) list(ctx context.Context, claims claimList) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, claim := range claims {
		if a.listings[listingKey(claim)] == nil {
			result := new(listing)
			a.listings[listingKey(claim)] = result
			running.Go(func() { result.isEmpty, result.err = a.keeper.isAbandoned(ctx, claim) })
		}
	}
}

// listingKey includes the purpose, because a claim on a single file is checked differently.
func listingKey(claim database.Claim) string { return string(claim.Purpose) + " " + claim.Location }
