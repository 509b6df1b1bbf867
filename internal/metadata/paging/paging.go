// Package paging paginates a sorted list of names for Iceberg's list operations.
package paging

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

// Page is the requested part of a sorted list. It starts after the previous page's last name, so
// adding or removing names between requests never makes the client skip or repeat one.
type Page struct {
	// After is the last name of the previous page. It is empty for the first page.
	After string
	// list identifies the list. A token is valid for only one list.
	list string
	// size is the maximum number of names; 0 means all.
	size int
}

// Parse parses the pageToken and pageSize query parameters. Without a token, the page contains the
// whole list, because clients that support paging always send one, even if it is empty for the
// first page. Errors are of kind [fault.Invalid].
func Parse(listID string, token *string, size *int64) (Page, error) {
	p := Page{list: listID}
	if size != nil && *size < 1 {
		return p, fault.New(fault.Invalid, "Query parameter pageSize must be at least 1, not %d", *size)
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
		return p, fault.New(fault.Invalid, "Query parameter pageToken was not issued by this server for this listing")
	}
	p.After = string(text[4:])
	return p, nil
}

// Limit returns the number of names to read for the page, or 0 for all.
func (p Page) Limit() int {
	if p.size == 0 {
		return 0
	}
	return p.size + 1 // one extra name reveals whether another page follows
}

// Select returns the names of the page, and the token for the next page, which is empty on the
// last page. The names must be sorted.
func (p Page) Select(names []string) (_ []string, next string) {
	start, found := slices.BinarySearch(names, p.After)
	if found {
		start++
	}
	names = names[start:]
	if p.size == 0 || len(names) <= p.size {
		return names, ""
	}
	last := names[p.size-1]
	token := append(binary.BigEndian.AppendUint32(nil, p.checksum(last)), last...)
	return names[:p.size], base64.RawURLEncoding.EncodeToString(token)
}

// checksum returns the checksum for a token that resumes at after. It detects tokens that were
// truncated or belong to another list.
func (p Page) checksum(after string) uint32 {
	return crc32.ChecksumIEEE([]byte(p.list + "\x00" + after))
}
