package gorm_test

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/bunguard"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/bunstore"
)

type Namespace struct {
	Name string `gorm:"primaryKey"`
}

type Event struct {
	ID   int
	Text string
}

type server struct{ orm *gorm.DB }

// createNamespace is ordinary GORM code. WithContext makes it use the request's transaction.
func (s *server) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	name := strings.Join(in.Body.Namespace, "\x1f")
	err := s.orm.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
		if err := tx.Create(&Namespace{Name: name}).Error; err != nil {
			return err
		}
		return tx.Create(&Event{Text: "created " + name}).Error
	})
	if err != nil {
		return nil, err
	}
	return &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace}, nil
}

// mountCatalog passes the result of Join to GORM, and the pool itself to the guard.
func mountCatalog(ctx context.Context, e *echo.Echo, pool *sql.DB) (closeCatalog func() error, err error) {
	orm, err := gorm.Open(postgres.New(postgres.Config{Conn: bunstore.Join(pool)}))
	if err != nil {
		return nil, err
	}
	if err := orm.WithContext(ctx).AutoMigrate(&Namespace{}, &Event{}); err != nil {
		return nil, err
	}
	db := bun.NewDB(pool, pgdialect.New())
	guard, closeGuard, err := bunguard.New(ctx, db, runtime.Config{Mode: runtime.ModeTransactional})
	if err != nil {
		return nil, err
	}
	s := &server{orm: orm}
	echov4.Mount(e, e.Group(""), catalog.Routes(catalog.API{CreateNamespace: s.createNamespace}, guard))
	return closeGuard, nil
}

func Example() {
	pool, err := sql.Open("pgx", os.Getenv("DATABASE_URL")) // linked by GORM's postgres package
	if err != nil {
		panic(err)
	}
	defer pool.Close()
	e := echo.New()
	closeCatalog, err := mountCatalog(context.Background(), e, pool)
	if err != nil {
		panic(err)
	}
	defer closeCatalog()
	fmt.Println(http.ListenAndServe("127.0.0.1:8181", e))
}
