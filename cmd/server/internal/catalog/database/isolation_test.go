package database_test

import (
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
)

// A transaction that has waited for the lock of a namespace must see the new children, whatever the database's default is.
func TestTransactionSeesLaterCommits(t *testing.T) {
	t.Parallel()
	db := open(t, dsns["postgres"](t)+"&default_transaction_isolation=repeatable%20read")
	if err := database.Migrate(t.Context(), db); err != nil {
		t.Fatal(err)
	}
	d, err := database.New(database.Config{DB: db})
	if err != nil {
		t.Fatal(err)
	}
	create := func(tx *database.Tx, levels ...string) error {
		_, err := tx.CreateNamespace(t.Context(), levels, nil)
		return err
	}
	var hasChild bool
	err = d.Write(t.Context(), func(tx *database.Tx) (err error) {
		if _, err := tx.Namespace(t.Context(), []string{"a"}, database.Exclusive); err != nil {
			return err
		}
		if err := d.Write(t.Context(), func(other *database.Tx) error { return create(other, "a", "b") }); err != nil {
			return err
		}
		hasChild, err = tx.HasDescendants(t.Context(), []string{"a"})
		return err
	})
	if err != nil || !hasChild {
		t.Errorf("child is visible = %t, %v, want true", hasChild, err)
	}
}
