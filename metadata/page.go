package metadata

import (
	"slices"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/internal/paging"
)

// SelectPage returns a page of a list of namespaces, tables or views, and the value for the member next-page-token.
// names has the whole list, in any order. token and size are the parameters pageToken and pageSize.
//
// A client that sends no token gets all names, as the spec demands. A page continues after the last name of the previous page,
// so changes between two requests neither repeat nor skip a name.
func SelectPage(names []string, token *string, size *int64) (page []string, next nullable.Nullable[string], err error) {
	requested, err := paging.Parse("", token, size)
	if err != nil {
		return nil, nil, err
	}
	page, nextToken := requested.Select(slices.Sorted(slices.Values(names)))
	if nextToken == "" {
		return page, nullable.NewNullNullable[string](), nil
	}
	return page, nullable.NewNullableWithValue(nextToken), nil
}
