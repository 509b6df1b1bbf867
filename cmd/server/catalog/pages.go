package catalog

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/oapi-codegen/nullable"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/generated"
)

// page is the part of a sorted list that a request asks for. It starts after the last name
// of the previous page. So names that are added or removed between two requests do not make
// the client skip or repeat names.
type page struct {
	// list identifies the list. A token is valid for a single list.
	list string
	// after is the last name of the previous page, empty for the first page.
	after string
	// size is the largest number of names; 0 means all.
	size int
}

// parsePageParameters parses the query parameters pageToken and pageSize. Without a token the
// page contains the whole list: clients that support pages always send a token, which is empty
// for the first page.
func parsePageParameters(listID string, token *string, size *int64) (page, error) {
	p := page{list: listID}
	if size != nil && *size < 1 {
		return p, badRequest("Query parameter pageSize must be at least 1, not %d", *size)
	}
	if token == nil {
		return p, nil
	}
	if size != nil {
		p.size = int(min(*size, 1<<30))
	}
	if *token == "" {
		return p, nil
	}
	text, err := base64.RawURLEncoding.Strict().DecodeString(*token)
	if err != nil || len(text) <= 4 || binary.BigEndian.Uint32(text) != p.checksum(string(text[4:])) {
		return p, badRequest("Query parameter pageToken was not made by this server for this listing")
	}
	p.after = string(text[4:])
	return p, nil
}

// limit returns the number of names to read for the page, or 0 for all.
func (p page) limit() int {
	if p.size == 0 {
		return 0
	}
	return p.size + 1 // the additional name shows that this is not the last page
}

// paginate returns the names of the page, and the token for the next page, which is null on the
// last page. The names must be sorted.
func (p page) paginate(names []string) ([]string, nullable.Nullable[string]) {
	start, found := slices.BinarySearch(names, p.after)
	if found {
		start++
	}
	names = names[start:]
	if p.size == 0 || len(names) <= p.size {
		return names, nil
	}
	last := names[p.size-1]
	token := append(binary.BigEndian.AppendUint32(nil, p.checksum(last)), last...)
	return names[:p.size], nullable.NewNullableWithValue(base64.RawURLEncoding.EncodeToString(token))
}

// checksum returns the checksum in the token for the names greater than after. It detects
// tokens that were cut off or that belong to another list.
func (p page) checksum(after string) uint32 {
	return crc32.ChecksumIEEE([]byte(p.list + "\x00" + after))
}

// listTables returns the tables in a namespace.
func (c *Catalog) listTables(ctx context.Context, in generated.ListTablesInput) (*generated.ListTablesResponse, error) {
	return c.listEntries(ctx, database.Table, in.PageToken, in.PageSize)
}

// listViews returns the views in a namespace.
func (c *Catalog) listViews(ctx context.Context, in generated.ListViewsInput) (*generated.ListTablesResponse, error) {
	return c.listEntries(ctx, database.View, in.PageToken, in.PageSize)
}

func (c *Catalog) listEntries(ctx context.Context, kind database.Kind, token *string, size *int64) (*generated.ListTablesResponse, error) {
	namespace, n, err := c.loadNamespace(ctx)
	if err != nil {
		return nil, err
	}
	p, err := parsePageParameters(string(kind)+"s"+unitSeparator+database.EncodeNamespace(namespace), token, size)
	if err != nil {
		return nil, err
	}
	names, err := c.db.Read().EntryNames(ctx, n, kind, p.after, p.limit())
	if err != nil {
		return nil, responseError(err)
	}
	names, next := p.paginate(names)
	identifiers := make([]generated.TableIdentifier, len(names))
	for i, name := range names {
		identifiers[i] = generated.TableIdentifier{Namespace: generated.Namespace(namespace), Name: name}
	}
	return &generated.ListTablesResponse{Identifiers: &identifiers, NextPageToken: next}, nil
}
