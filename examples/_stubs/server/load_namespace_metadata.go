package server

import (
	"context"
	"database/sql"
	"errors"

	"example.com/lake/catalog"
)

// LoadNamespaceMetadata returns a namespace's properties.
func (s *Server) LoadNamespaceMetadata(ctx context.Context, in catalog.LoadNamespaceMetadataInput) (*catalog.GetNamespaceResponse, error) {
	levels := in.NamespaceLevels()
	row := &namespace{Name: nameOf(levels)}
	err := s.conn(ctx).NewSelect().Model(row).WherePK().Scan(ctx)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, notFound(levels)
	}
	if err != nil {
		return nil, err
	}
	response := &catalog.GetNamespaceResponse{Namespace: levels}
	response.Properties.Set(row.Properties)
	return response, nil
}
