package main

import (
	"encoding/base64"
	"net/http"
	"slices"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/runtime"
)

// selectPage returns a page of sorted names, and the token of the next page. A token is the first
// name of its page, so that changes between two requests neither repeat nor skip a name. A client
// that sends no token gets all names.
func selectPage(names []string, token *string, size *int64) (page []string, next nullable.Nullable[string], err error) {
	slices.Sort(names)
	next.SetNull()
	if token == nil {
		return names, next, nil
	}
	first, err := base64.RawURLEncoding.DecodeString(*token)
	if err != nil || size != nil && *size < 1 {
		return nil, next, runtime.Errorf(http.StatusBadRequest, "", "Invalid pageToken or pageSize")
	}
	start, _ := slices.BinarySearch(names, string(first))
	page = names[start:]
	if size != nil && int64(len(page)) > *size {
		next.Set(base64.RawURLEncoding.EncodeToString([]byte(page[*size])))
		page = page[:*size]
	}
	return page, next, nil
}
