package gorm_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"
	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/driver/sqlite"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/bunstore"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var errPlanned = errors.New("planned failure")

func TestExample(t *testing.T) {
	t.Parallel()
	pool := must(sql.Open("pgx", testdb.Postgres(t).Database(t)))
	defer pool.Close()
	for range 2 { // the retry reaches a server that has restarted
		e := echo.New()
		closeCatalog := must(mountCatalog(t.Context(), e, pool))
		node := httptest.NewServer(e)
		if status, _ := post(node.URL); status != 200 {
			t.Errorf("POST returned %d, want 200", status)
		}
		node.Close()
		closeCatalog()
	}
	wantEvents(t, pool, 1)
}

func add(orm *gorm.DB, text string) error { return orm.Create(&Event{Text: text}).Error }

func addAndFail(tx *gorm.DB) error { return errors.Join(add(tx, "undone"), errPlanned) }

// Order and Item add an event from an association hook.
type Order struct {
	ID    int
	Name  string
	Items []Item
}

type Item struct {
	ID      int
	OrderID int
	Text    string
}

func (i *Item) AfterCreate(tx *gorm.DB) error { return add(tx, i.Text) }

// transactionStyles lists the ways in which GORM begins a transaction. Each leaves the events "a"
// and "b".
var transactionStyles = map[string]func(orm *gorm.DB) error{
	"implicit": func(orm *gorm.DB) error { return errors.Join(add(orm, "a"), add(orm, "b")) },
	"implicit, after a duplicate": func(orm *gorm.DB) error {
		event := &Event{Text: "a"}
		orm.Create(event)
		if orm.Create(event).Error == nil {
			return errors.New("the duplicate has no error")
		}
		return add(orm, "b")
	},
	"batches": func(orm *gorm.DB) error { return orm.CreateInBatches([]Event{{Text: "a"}, {Text: "b"}}, 1).Error },
	"Transaction": func(orm *gorm.DB) error {
		add(orm, "a")
		orm.Transaction(addAndFail)
		return orm.Transaction(func(tx *gorm.DB) error { return add(tx, "b") })
	},
	"nested Transaction": func(orm *gorm.DB) error {
		return orm.Transaction(func(tx *gorm.DB) error {
			add(tx, "a")
			tx.Transaction(addAndFail)
			return tx.Transaction(func(tx *gorm.DB) error { return add(tx, "b") })
		})
	},
	"serializable Transaction": func(orm *gorm.DB) error {
		add(orm, "a")
		return orm.Transaction(func(tx *gorm.DB) error { return add(tx, "b") }, &sql.TxOptions{Isolation: sql.LevelSerializable})
	},
	"Begin, Commit and a deferred Rollback": func(orm *gorm.DB) error {
		tx := orm.Begin()
		defer tx.Rollback()
		return errors.Join(add(tx, "a"), tx.Commit().Error, add(orm, "b"))
	},
	"Begin, a failed statement and Rollback": func(orm *gorm.DB) error {
		add(orm, "a")
		tx := orm.Begin()
		add(tx, "undone")
		tx.Exec("DELETE FROM missing")
		return errors.Join(tx.Rollback().Error, add(orm, "b"))
	},
	"associations and hooks": func(orm *gorm.DB) error {
		return orm.Create(&Order{Items: []Item{{Text: "a"}, {Text: "b"}}}).Error
	},
	"Connection": func(orm *gorm.DB) error {
		return errors.Join(add(orm, "a"), orm.Connection(func(conn *gorm.DB) error { return add(conn, "b") }))
	},
}

var databases = map[string]struct {
	newDSN    func(*testing.T) string
	dialector func(*sql.DB) gorm.Dialector
}{
	"postgres": {
		func(t *testing.T) string { return testdb.Postgres(t).Database(t) },
		func(db *sql.DB) gorm.Dialector { return postgres.New(postgres.Config{Conn: db}) },
	},
	"mysql": {
		func(t *testing.T) string { return testdb.MySQL(t).Database(t) },
		func(db *sql.DB) gorm.Dialector { return mysql.New(mysql.Config{Conn: db}) },
	},
	"sqlite": {
		func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "test.db") },
		func(db *sql.DB) gorm.Dialector { return sqlite.New(sqlite.Config{Conn: db}) },
	},
}

func TestCommonGORMPatterns(t *testing.T) {
	t.Parallel()
	for name, d := range databases {
		for _, prepares := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/PrepareStmt=", prepares), func(t *testing.T) {
				t.Parallel()
				db := must(sqlstore.OpenDB(t.Context(), d.newDSN(t), sqlstore.Options{Pgx: true}))
				defer db.Close()
				records := must(bunstore.New(db, bunstore.Options{}))
				plain := must(gorm.Open(d.dialector(db.DB)))
				orm := must(gorm.Open(d.dialector(bunstore.Join(db.DB)), &gorm.Config{PrepareStmt: prepares, Logger: logger.Discard}))
				if err := errors.Join(orm.AutoMigrate(&Event{}, &Order{}, &Item{}), orm.AutoMigrate(&Event{})); err != nil {
					t.Fatal(err)
				}
				check := func(style string, err, wantErr error, want string) {
					t.Helper()
					var texts []string
					plain.Model(&Event{}).Order("id").Pluck("text", &texts)
					if !errors.Is(err, wantErr) || strings.Join(texts, "") != want {
						t.Errorf("%s: events = %q, error = %v; want %q, %v", style, texts, err, want, wantErr)
					}
					var joinedRows, plainRows []map[string]any // their types come from the driver
					orm.Table("events").Order("id").Find(&joinedRows)
					plain.Table("events").Order("id").Find(&plainRows)
					if !reflect.DeepEqual(joinedRows, plainRows) {
						t.Errorf("%s: read %#v, want %#v", style, joinedRows, plainRows)
					}
					plain.Exec("DELETE FROM events")
				}
				late := records.RunInTransaction(t.Context(), func(ctx context.Context) error {
					err := orm.Transaction(func(tx *gorm.DB) error { return add(tx.WithContext(ctx), "separate") })
					return errors.Join(err, errPlanned)
				})
				check("WithContext after the begin", late, errPlanned, "")
				for style, run := range transactionStyles {
					mutate := func(result error) error {
						return records.RunInTransaction(t.Context(), func(ctx context.Context) error {
							return errors.Join(run(orm.WithContext(ctx)), result)
						})
					}
					check(style, run(orm), nil, "ab")
					check(style, mutate(errPlanned), errPlanned, "")
					check(style, mutate(nil), nil, "ab")
				}
			})
		}
	}
}
