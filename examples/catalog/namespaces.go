package main

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

func (s *server) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	row, err := s.newNamespace(ctx, in.Body) // checks the name and the parent
	if err != nil {
		return nil, err
	}
	if err := s.insertNamespace(ctx, row); err != nil { // 409 if it exists
		return nil, err
	}
	return &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace, Properties: row.Properties}, nil
}

// newNamespace validates a request, locks the parent namespace, and returns the row to insert.
func (s *server) newNamespace(ctx context.Context, request catalog.CreateNamespaceRequest) (*namespaceRow, error) {
	levels := request.Namespace
	row := &namespaceRow{Name: joined(levels), Properties: map[string]string{}}
	if err := checkName(row.Name); err != nil {
		return nil, err
	}
	if err := row.setProperties(request.Properties); err != nil {
		return nil, err
	}
	if err := s.files.CheckNamespaceLocation(row.Properties["location"]); err != nil {
		return nil, err
	}

	if parent := joined(levels[:len(levels)-1]); parent != "" {
		_, err := s.findNamespace(ctx, parent)
		if isNotFound(err) { // the spec doesn't declare a 404 for this operation
			return nil, runtime.Errorf(http.StatusBadRequest, "", "Parent namespace does not exist: %s", withDots(parent))
		}
		if err != nil {
			return nil, err
		}
	}
	return row, nil
}

func (s *server) insertNamespace(ctx context.Context, row *namespaceRow) error {
	result, err := s.conn(ctx).NewInsert().Model(row).Ignore().Exec(ctx)
	if err != nil {
		return timeoutAs503(ctx, err)
	}
	if rows, _ := result.RowsAffected(); rows == 0 {
		return alreadyExists("Namespace already exists: %s", withDots(row.Name))
	}
	return nil
}

func (s *server) listNamespaces(ctx context.Context, in catalog.ListNamespacesInput) (*catalog.ListNamespacesResponse, error) {
	names, err := s.childNamespaces(ctx, joined(in.ParentLevels()))
	if err != nil {
		return nil, err
	}
	page, next, err := metadata.SelectPage(names, in.PageToken, in.PageSize)
	if err != nil {
		return nil, err
	}

	var namespaces []catalog.Namespace
	for _, name := range page {
		namespaces = append(namespaces, strings.Split(name, separator))
	}
	return &catalog.ListNamespacesResponse{Namespaces: namespaces, NextPageToken: next}, nil
}

// childNamespaces returns parent's direct children, or the top-level namespaces if parent is empty.
func (s *server) childNamespaces(ctx context.Context, parent string) (names []string, err error) {
	prefix := ""
	if parent != "" {
		if _, err := s.findNamespace(ctx, parent); err != nil {
			return nil, err
		}
		prefix = parent + separator
	}

	err = s.conn(ctx).NewSelect().Table("namespaces").Column("name").Where("substr(name, 1, length(?0)) = ?0", prefix).Scan(ctx, &names)
	if err != nil {
		return nil, timeoutAs503(ctx, err)
	}

	isDeeper := func(name string) bool { return strings.Contains(name[len(prefix):], separator) }
	return slices.DeleteFunc(names, isDeeper), nil
}

func (s *server) loadNamespace(ctx context.Context, in catalog.LoadNamespaceMetadataInput) (*catalog.GetNamespaceResponse, error) {
	row, err := s.findNamespace(ctx, joined(in.NamespaceLevels()))
	if err != nil {
		return nil, err
	}
	// Without a location, Trino doesn't stage new tables, and a failed query leaves an empty table
	// behind.
	properties := map[string]string{"location": s.files.Location()}
	maps.Copy(properties, row.Properties)
	return &catalog.GetNamespaceResponse{
		Namespace: in.NamespaceLevels(), Properties: nullable.NewNullableWithValue(properties),
	}, nil
}

func (s *server) namespaceExists(ctx context.Context, in catalog.NamespaceExistsInput) error {
	_, err := s.findNamespace(ctx, joined(in.NamespaceLevels()))
	return err
}

func (s *server) updateProperties(
	ctx context.Context, in catalog.UpdatePropertiesInput,
) (*catalog.UpdateNamespacePropertiesResponse, error) {
	row, err := s.findNamespace(ctx, joined(in.NamespaceLevels()))
	if err != nil {
		return nil, err
	}
	if location := in.Body.Updates["location"]; location != row.Properties["location"] {
		if err := s.files.CheckNamespaceLocation(location); err != nil {
			return nil, err
		}
	}

	var removed, missing []string
	seen := map[string]bool{}
	for _, name := range in.Body.Removals {
		if seen[name] {
			continue
		}
		seen[name] = true
		if _, ok := row.Properties[name]; ok {
			removed = append(removed, name)
		} else {
			missing = append(missing, name)
		}
		delete(row.Properties, name)
	}
	if err := row.setProperties(in.Body.Updates); err != nil {
		return nil, err
	}

	_, err = s.conn(ctx).NewUpdate().Model(row).WherePK().Exec(ctx)
	if err != nil {
		return nil, timeoutAs503(ctx, err)
	}
	return &catalog.UpdateNamespacePropertiesResponse{
		Updated: slices.Sorted(maps.Keys(in.Body.Updates)),
		Removed: removed,
		Missing: nullable.NewNullableWithValue(missing),
	}, nil
}

func (row *namespaceRow) setProperties(properties map[string]string) error {
	for name, value := range properties {
		if strings.Contains(name+value, "\x00") { // PostgreSQL can't store NUL
			return runtime.Errorf(http.StatusBadRequest, "", "Property %q contains the character NUL", name)
		}
		row.Properties[name] = value
	}
	return nil
}

func (s *server) dropNamespace(ctx context.Context, in catalog.DropNamespaceInput) error {
	name := joined(in.NamespaceLevels())
	children, err := s.childNamespaces(ctx, name)
	if err != nil {
		return err
	}
	for _, k := range kinds {
		names, err := s.entryNames(ctx, k, name)
		if err != nil {
			return err
		}
		children = append(children, names...)
	}
	if len(children) > 0 {
		return runtime.Errorf(http.StatusConflict, "", "Namespace is not empty: %s", withDots(name))
	}
	return s.exec(ctx, "DELETE FROM namespaces WHERE name = ?", name)
}

// valueOf returns the value of an optional field, or the zero value if the field is missing.
func valueOf[T any](optional *T) T {
	if optional == nil {
		var zero T
		return zero
	}
	return *optional
}
