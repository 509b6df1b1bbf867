package store_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/store"
)

// TestSameComparesEveryBit changes one bit of either hash.
func TestSameComparesEveryBit(t *testing.T) {
	t.Parallel()
	for i := range sha256.Size * 8 {
		var a, principal, request store.Binding
		principal.Principal[i/8] ^= 1 << (i % 8)
		request.Request[i/8] ^= 1 << (i % 8)
		if a.Same(principal) || a.Same(request) {
			t.Fatalf("Same() = true for bindings that differ in bit %d, want false", i)
		}
	}
}

func TestTokensAreUnique(t *testing.T) {
	t.Parallel()
	const draws = 10_000
	seen := make(map[store.Token]bool, draws)
	for range draws {
		token := store.NewToken()
		// 26 digits of base 32 hold 130 bits.
		if len(token) < 26 {
			t.Fatalf("NewToken() = %q, want at least 26 characters (128 bits)", token)
		}
		if seen[token] {
			t.Fatalf("NewToken() returned %q twice", token)
		}
		seen[token] = true
	}
}

// TestZeroDecisionAborts checks that a missing decision does not commit.
func TestZeroDecisionAborts(t *testing.T) {
	t.Parallel()
	var forgotten store.Decision
	if forgotten != store.Abort {
		t.Errorf("zero Decision = %d, want Abort", forgotten)
	}
}

func ExampleHash_String() {
	fmt.Println(store.Hash(sha256.Sum256([]byte("alice"))))
	// Output: 2bd806c97f0e00af1a1fc3328fa763a9269723c8db8fac4f93af71db186d6e90
}

// Requests with equal hashes are the same, even if Operation differs.
func ExampleBinding_Same() {
	drop := store.Binding{
		Operation: "dropTable ns.orders",
		Principal: sha256.Sum256([]byte("alice")),
		Request:   sha256.Sum256([]byte("DELETE ns.orders")),
	}
	retry := drop
	retry.Operation = "dropTable, again"
	bob := drop
	bob.Principal = sha256.Sum256([]byte("bob"))
	fmt.Println(drop.Same(retry), drop.Same(bob))
	// Output: true false
}
