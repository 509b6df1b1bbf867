package database_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// wantAbsent checks that a namespace does not exist.
func wantAbsent(t *testing.T, d *database.DB, level string) {
	t.Helper()
	if n, err := d.Read().Namespace(t.Context(), []string{level}, database.Unlocked); err != nil || n != nil {
		t.Errorf("namespace %s: %+v, error %v, want none", level, n, err)
	}
}

func TestWriteRollsBackAfterError(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		var undone []int
		failure := errors.New("failure")
		err := d.Write(t.Context(), func(tx *database.Tx) error {
			tx.OnRollback(func() { undone = append(undone, 1) })
			tx.OnRollback(func() { undone = append(undone, 2) })
			if _, err := tx.CreateNamespace(t.Context(), []string{"a"}, nil); err != nil {
				return err
			}
			if err := tx.ScheduleDeletion(t.Context(), database.DeleteFile, "file:/x", time.Now()); err != nil {
				return err
			}
			return failure
		})
		if !errors.Is(err, failure) || !cmp.Equal(undone, []int{2, 1}) {
			t.Errorf("Write = %v with rollback hooks %v, want the callback's error and [2 1]", err, undone)
		}
		wantAbsent(t, d, "a")
		if due, err := d.Deletions(t.Context()); err != nil || len(due) > 0 {
			t.Errorf("%d deletions, error %v, want none", len(due), err)
		}
	})
}

// If the context is cancelled before the commit, Write returns the error of the context.
func TestWriteWithCancelledContext(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		undone := 0
		err := d.Write(ctx, func(tx *database.Tx) error {
			tx.OnRollback(func() { undone++ })
			_, err := tx.CreateNamespace(ctx, []string{"a"}, nil)
			cancel()
			// During this time, database/sql usually rolls the transaction back.
			select {
			case <-time.After(20 * time.Millisecond):
			case <-t.Context().Done():
			}
			return err
		})
		if !errors.Is(err, context.Canceled) || undone != 1 {
			t.Errorf("Write = %v with %d rollbacks, want context.Canceled and 1", err, undone)
		}
		wantAbsent(t, d, "a")
	})
}

// If the response to a commit is lost, nothing is undone, because the commit may have been applied.
func TestWriteWithLostConnection(t *testing.T) {
	t.Parallel()
	for name, server := range map[string]*testdb.Server{"postgres": testdb.Postgres(t), "mysql": testdb.MySQL(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dsn := server.Database(t)
			if err := database.Migrate(t.Context(), open(t, dsn)); err != nil {
				t.Fatal(err)
			}
			proxy, dsn := server.Proxy(t, dsn)
			d, err := database.New(database.Config{DB: open(t, dsn)})
			if err != nil {
				t.Fatal(err)
			}
			undone := 0
			create := func(level string, before func()) error {
				return d.Write(t.Context(), func(tx *database.Tx) error {
					tx.OnRollback(func() { undone++ })
					if _, err := tx.Namespace(t.Context(), []string{level}, database.Shared); err != nil { // begins the transaction
						return err
					}
					before()
					_, err := tx.CreateNamespace(t.Context(), []string{level}, nil)
					return err
				})
			}
			lost := proxy.LoseResponse("COMMIT")
			if err := create("a", func() {}); !errors.Is(err, database.ErrUnknownOutcome) || undone != 0 {
				t.Errorf("Write with a lost commit response = %v with %d rollbacks, want ErrUnknownOutcome and 0", err, undone)
			}
			<-lost
			if n, err := d.Read().Namespace(t.Context(), []string{"a"}, database.Unlocked); err != nil || n == nil {
				t.Errorf("Namespace after that commit = %+v, %v, want it to exist", n, err)
			}
			proxy.Cut()
			if err := create("b", func() {}); !errors.Is(err, database.ErrUnreachable) || undone != 1 {
				t.Errorf("Write without a connection = %v with %d rollbacks, want ErrUnreachable and 1", err, undone)
			}
			if _, err := d.Read().Namespace(t.Context(), []string{"a"}, database.Unlocked); !errors.Is(err, database.ErrUnreachable) {
				t.Errorf("Read without a connection = %v, want ErrUnreachable", err)
			}
			proxy.Restore()
			if err := create("b", proxy.Cut); !errors.Is(err, database.ErrUnreachable) || undone != 2 {
				t.Errorf("Write that loses its connection before the commit = %v with %d rollbacks, want ErrUnreachable and 2", err, undone)
			}
			proxy.Restore()
			if err := create("b", func() {}); err != nil {
				t.Errorf("Write after Restore: %v", err)
			}
		})
	}
}

// Reads before the first lock or change do not block other writers.
func TestWriteBeginsLate(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		create := func(tx *database.Tx, level string) error {
			_, err := tx.CreateNamespace(t.Context(), []string{level}, nil)
			return err
		}
		err := d.Write(t.Context(), func(tx *database.Tx) error {
			if _, err := tx.Namespace(t.Context(), []string{"a"}, database.Unlocked); err != nil {
				return err
			}
			// On SQLite, this would wait for the end of an outer transaction that has begun.
			if err := d.Write(t.Context(), func(inner *database.Tx) error { return create(inner, "a") }); err != nil {
				return err
			}
			if n, err := tx.Namespace(t.Context(), []string{"a"}, database.Shared); err != nil || n == nil {
				t.Errorf("Namespace = %+v, %v, want the one that the other transaction created", n, err)
			}
			return create(tx, "b")
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}

// A node of a Galera cluster does not see the row locks of the other nodes. One node drops a namespace while another
// node creates a child of it, and both succeed. So docs/server/databases.md excludes clusters that write on several nodes.
func TestGalera(t *testing.T) {
	t.Parallel()
	var nodes []*database.DB
	for _, dsn := range testdb.Galera(t) {
		db := open(t, dsn)
		if err := database.Migrate(t.Context(), db); err != nil {
			t.Fatal(err)
		}
		d, err := database.New(database.Config{DB: db})
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, d)
	}
	parent, child := []string{"a"}, []string{"a", "b"}
	write(t, nodes[0], func(ctx context.Context, tx *database.Tx) error {
		_, err := tx.CreateNamespace(ctx, parent, nil)
		return err
	})
	write(t, nodes[1], func(ctx context.Context, tx *database.Tx) error {
		n, err := tx.Namespace(ctx, parent, database.Exclusive)
		if err != nil {
			return err
		}
		if full, err := tx.HasDescendants(ctx, parent); err != nil || full {
			return fmt.Errorf("the namespace has children: %v, %w", full, err)
		}
		write(t, nodes[0], func(ctx context.Context, tx *database.Tx) error {
			if _, err := tx.Namespace(ctx, parent, database.Shared); err != nil {
				return err
			}
			_, err := tx.CreateNamespace(ctx, child, nil)
			return err
		})
		return tx.DropNamespace(ctx, n)
	})
	for _, want := range []struct {
		name   []string
		exists bool
	}{{parent, false}, {child, true}} {
		if n, err := nodes[0].Read().Namespace(t.Context(), want.name, database.Unlocked); err != nil || (n != nil) != want.exists {
			t.Errorf("Namespace(%q) = %v, %v; want only the child, without its parent", want.name, n, err)
		}
	}
}

func TestAwaitDurableLeavesNoRow(t *testing.T) {
	onEach(t, func(t *testing.T, d *database.DB) {
		if err := errors.Join(d.AwaitDurable(t.Context()), d.AwaitDurable(t.Context())); err != nil {
			t.Error(err)
		}
		if due, err := d.Deletions(t.Context()); err != nil || len(due) > 0 {
			t.Errorf("%d deletions, error %v, want none", len(due), err)
		}
	})
}
