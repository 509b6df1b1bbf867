package main

import (
	"context"
	"database/sql/driver"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"
	"github.com/oapi-codegen/nullable"
	"github.com/uptrace/bun/dialect/pgdialect"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"

	"github.com/onceberg/onceberg/examples/internal/catalog"
)

type namespace struct {
	Levels     []string `bun:",pk,array"`
	Parent     []string `bun:",array,nullzero"`
	Properties propertyMap
}

// propertyMap is stored as JSON. It encodes itself because bun corrupts a plain map that contains
// the text \u0000.
type propertyMap map[string]string

// Value implements driver.Valuer.
func (p propertyMap) Value() (driver.Value, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	return string(text), nil
}

// setProperties adds or replaces properties. It returns a 400 for NUL, which PostgreSQL can't store.
func (row *namespace) setProperties(properties map[string]string) error {
	for name, value := range properties {
		if strings.Contains(name+value, "\x00") {
			return runtime.Errorf(http.StatusBadRequest, "", "Property %.100q contains the character NUL", name)
		}
	}
	maps.Copy(row.Properties, properties)
	return nil
}

// findNamespace returns a namespace or a 404.
func (s *store) findNamespace(ctx context.Context, levels []string, lock string) (*namespace, error) {
	row := &namespace{Levels: levels}
	if err := s.find(ctx, row, levels, lock); err != nil {
		return nil, orNotFound(err, "Namespace", strings.Join(levels, "."))
	}
	return row, nil
}

func (s *store) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	row := &namespace{Levels: in.Body.Namespace, Properties: map[string]string{}}
	if err := row.setProperties(in.Body.Properties); err != nil {
		return nil, err
	}
	if err := checkNames(row.Levels...); err != nil {
		return nil, err
	}
	if err := s.files.CheckNamespaceLocation(row.Properties["location"]); err != nil {
		return nil, err
	}
	if len(row.Levels) > 1 {
		row.Parent = row.Levels[:len(row.Levels)-1]
	}

	_, err := s.conn(ctx).NewInsert().Model(row).Exec(ctx)
	switch {
	case hasCode(err, uniqueViolation):
		return nil, echo.NewHTTPError(http.StatusConflict, "Namespace already exists: "+strings.Join(row.Levels, "."))
	case hasCode(err, foreignKeyViolation):
		return nil, echo.NewHTTPError(http.StatusBadRequest, "Parent namespace does not exist: "+strings.Join(row.Parent, "."))
	case err != nil:
		return nil, err
	}
	return &catalog.CreateNamespaceResponse{Namespace: row.Levels, Properties: row.Properties}, nil
}

func (s *store) listNamespaces(ctx context.Context, in catalog.ListNamespacesInput) (*catalog.ListNamespacesResponse, error) {
	parent := in.ParentLevels()
	if parent != nil {
		if _, err := s.findNamespace(ctx, parent, ""); err != nil {
			return nil, err
		}
	}
	var names []string
	const children = "SELECT levels[cardinality(levels)] FROM namespaces WHERE parent IS NOT DISTINCT FROM ?"
	if err := s.conn(ctx).NewRaw(children, pgdialect.Array(parent)).Scan(ctx, &names); err != nil {
		return nil, err
	}
	page, next, err := metadata.SelectPage(names, in.PageToken, in.PageSize)
	if err != nil {
		return nil, err
	}

	response := &catalog.ListNamespacesResponse{NextPageToken: next}
	for _, name := range page {
		response.Namespaces = append(response.Namespaces, slices.Concat(parent, []string{name}))
	}
	return response, nil
}

func (s *store) loadNamespace(ctx context.Context, in catalog.LoadNamespaceMetadataInput) (*catalog.GetNamespaceResponse, error) {
	row, err := s.findNamespace(ctx, in.NamespaceLevels(), "")
	if err != nil {
		return nil, err
	}
	return &catalog.GetNamespaceResponse{Namespace: row.Levels, Properties: nullable.NewNullableWithValue[map[string]string](row.Properties)}, nil
}

func (s *store) namespaceExists(ctx context.Context, in catalog.NamespaceExistsInput) error {
	_, err := s.findNamespace(ctx, in.NamespaceLevels(), "")
	return err
}

func (s *store) updateProperties(
	ctx context.Context, in catalog.UpdatePropertiesInput,
) (response *catalog.UpdateNamespacePropertiesResponse, err error) {
	err = s.inTx(ctx, func(ctx context.Context, tx *store) error {
		response, err = tx.mergeProperties(ctx, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	return response, nil
}

// mergeProperties reads, changes and rewrites a namespace's properties. It needs a transaction.
func (s *store) mergeProperties(
	ctx context.Context, in catalog.UpdatePropertiesInput,
) (*catalog.UpdateNamespacePropertiesResponse, error) {
	row, err := s.findNamespace(ctx, in.NamespaceLevels(), "NO KEY UPDATE")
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

	_, err = s.conn(ctx).NewUpdate().Model(row).Column("properties").WherePK().Exec(ctx)
	if err != nil {
		return nil, err
	}
	return &catalog.UpdateNamespacePropertiesResponse{
		Updated: slices.Sorted(maps.Keys(in.Body.Updates)),
		Removed: removed,
		Missing: nullable.NewNullableWithValue(missing),
	}, nil
}

func (s *store) dropNamespace(ctx context.Context, in catalog.DropNamespaceInput) error {
	row, err := s.findNamespace(ctx, in.NamespaceLevels(), "UPDATE")
	if err != nil {
		return err
	}

	dropped, err := changedRow(s.conn(ctx).NewDelete().Model(row).WherePK().Exec(ctx))
	if hasCode(err, foreignKeyViolation) {
		return echo.NewHTTPError(http.StatusConflict, "Namespace is not empty: "+strings.Join(row.Levels, "."))
	}
	if err == nil && !dropped {
		return notFound("Namespace", strings.Join(row.Levels, "."))
	}
	return err
}
