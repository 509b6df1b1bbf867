// Package separators remembers the namespace-separator that a server advertises in GET /v1/config. Clients keep
// their configuration while a node restarts, so a node that has not served it yet must load it.
package separators

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"sync"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// TableKey is the context key of the guard's *Table.
type TableKey struct{}

// maxPrefixes bounds a table, because a client can send any prefix.
const maxPrefixes = 4096

// Table has the separator of each prefix. The zero value is an empty table. It is safe for concurrent use.
type Table struct {
	mu       sync.RWMutex
	byPrefix map[string]iceberg.Separator
	latest   iceberg.Separator
}

// Learn records the separator in the body of a response to GET /v1/config, and returns it.
func (t *Table) Learn(config []byte) iceberg.Separator {
	var parsed struct{ Defaults, Overrides map[string]string }
	_ = json.Unmarshal(config, &parsed) // members of other types stay empty
	property := func(name string) string { return cmp.Or(parsed.Overrides[name], parsed.Defaults[name]) }

	prefix, _ := url.PathUnescape(property("prefix"))
	separator := cmp.Or(iceberg.Separator(property("namespace-separator")), iceberg.DefaultSeparator)
	t.set(prefix, separator)
	return separator
}

func (t *Table) set(prefix string, separator iceberg.Separator) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byPrefix == nil || len(t.byPrefix) >= maxPrefixes {
		t.byPrefix = map[string]iceberg.Separator{}
	}
	t.byPrefix[prefix] = separator
	t.latest = separator
}

// Known returns the separator of a decoded prefix. If the table lacks the prefix, it returns the latest separator, which may
// be empty, and false.
func (t *Table) Known(prefix string) (iceberg.Separator, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	separator, ok := t.byPrefix[prefix]
	return cmp.Or(separator, t.latest), ok
}

// Loader returns the response to GET /v1/config. warehouse may be empty.
type Loader func(warehouse string) (status int, config []byte)

// Find is like Known, but loads the configuration for a new prefix. A request does not name its warehouse, so Find
// tries none, and then the prefix. hasFailed is true if the separator is unknown because of a server error.
func (t *Table) Find(prefix string, load Loader) (separator iceberg.Separator, hasFailed bool) {
	separator, ok := t.Known(prefix)
	if ok {
		return separator, false
	}
	warehouses := []string{""}
	if prefix != "" {
		warehouses = append(warehouses, prefix)
	}
	isDenied := false
	for _, warehouse := range warehouses {
		switch status, config := load(warehouse); {
		case status == http.StatusOK:
			separator = t.Learn(config)
		case status >= http.StatusInternalServerError:
			hasFailed = true
		case status == http.StatusUnauthorized, status == http.StatusForbidden:
			isDenied = true
		}
		if own, ok := t.Known(prefix); ok {
			return own, false
		}
	}
	if separator == "" {
		return "", hasFailed
	}
	if !hasFailed && !isDenied { // another request would learn no more
		t.set(prefix, separator)
	}
	return separator, false
}
