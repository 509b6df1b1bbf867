package server

import (
	"context"
	"net/http"

	"github.com/onceberg/onceberg/runtime"

	"example.com/lake/catalog"
)

// DropNamespace drops a namespace that has no children.
func (s *Server) DropNamespace(ctx context.Context, in catalog.DropNamespaceInput) error {
	row := &namespace{Name: nameOf(in.NamespaceLevels())}
	hasChildren, err := s.conn(ctx).NewSelect().Model(row).Where("parent = ?", row.Name).Exists(ctx)
	if err != nil {
		return err
	}
	if hasChildren {
		return runtime.Errorf(http.StatusConflict, "NamespaceNotEmptyException", "Namespace is not empty")
	}
	result, err := s.conn(ctx).NewDelete().Model(row).WherePK().Exec(ctx)
	if err != nil {
		return err
	}
	if n, _ := result.RowsAffected(); n == 0 {
		return notFound(in.NamespaceLevels())
	}
	return nil
}
