package metadata

import (
	"net/http"
	"slices"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/internal/metadata/paging"
	"github.com/onceberg/onceberg/runtime"
)

// SelectPage returns one page of a namespace, table or view listing, along with its
// next-page-token. names is the full list, in any order. token and size are the pageToken and
// pageSize parameters.
//
// As the spec requires, a client that sends no token gets all names. Each page resumes after the
// last name on the previous one, so changes between requests never cause a name to be repeated or
// skipped.
func SelectPage(names []string, token *string, size *int64) (page []string, next nullable.Nullable[string], err error) {
	requested, err := paging.Parse("", token, size)
	if err != nil {
		return nil, nil, runtime.Errorf(http.StatusBadRequest, "", "%v", err)
	}
	page, nextToken := requested.Select(slices.Sorted(slices.Values(names)))
	if nextToken == "" {
		return page, nullable.NewNullNullable[string](), nil
	}
	return page, nullable.NewNullableWithValue(nextToken), nil
}
