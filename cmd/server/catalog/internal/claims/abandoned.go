package claims

import (
	"context"
	"slices"
	"sync"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
)

// concurrentListings is the number of folders of dropped tables that are listed at the same time.
const concurrentListings = 32

// abandonedClaims is Keeper.isAbandoned for a loop over many claims. It lists the folders of the next claims together, and each
// folder only once. Many tables can have the same data folder.
type abandonedClaims struct {
	keeper *Keeper
	// upcoming has the claims of dropped tables whose folders may be needed next.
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

// listingKey has the purpose, because the claim on a single file is checked in another way.
func listingKey(claim database.Claim) string { return string(claim.Purpose) + " " + claim.Location }
