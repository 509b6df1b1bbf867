// Package separators tracks the namespace-separator that a server advertises in GET /v1/config.
// Clients keep their configuration across node restarts, so a node that hasn't served it yet has to
// load it. [Table] caches separators, and [Source] uses them to split namespaces.
package separators

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
)

// maxPrefixes bounds a table, because a client can send any prefix.
const maxPrefixes = 4096

// assumptionLifetime limits the damage when a failed configuration load is mistaken for a
// rejection.
const assumptionLifetime = time.Minute

// Table maps prefixes to separators. The zero value is an empty table. It is safe for concurrent
// use.
type Table struct {
	// OnOtherSeparator, if set, is called for each configuration with a non-default separator. It
	// must be set before the first request.
	OnOtherSeparator func()

	mu         sync.RWMutex
	advertised map[string]iceberg.Separator
	// assumed holds the prefixes that no configuration has named. Anyone can add to it, so it is
	// kept separate and never evicts advertised entries.
	assumed map[string]assumption
	common  iceberg.Separator // see Common
}

// assumption is a cached result of Find.
type assumption struct {
	separator iceberg.Separator
	expires   time.Time
}

// Learn records and returns the separator in a GET /v1/config response body.
func (t *Table) Learn(config []byte) iceberg.Separator {
	var parsed struct{ Defaults, Overrides map[string]string }
	_ = json.Unmarshal(config, &parsed) // fields of other types stay empty
	property := func(name string) string { return cmp.Or(parsed.Overrides[name], parsed.Defaults[name]) }

	prefix, _ := url.PathUnescape(property("prefix"))
	separator := cmp.Or(iceberg.Separator(property("namespace-separator")), iceberg.DefaultSeparator)
	if !separator.IsDefault() && t.OnOtherSeparator != nil {
		t.OnOtherSeparator()
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.advertised == nil {
		t.common = separator
	} else if t.common != separator {
		t.common = ""
	}
	t.advertised = withEntry(t.advertised, prefix, separator)
	return separator
}

// withEntry sets a map entry, starting a new map if entries is nil or full.
func withEntry[V any](entries map[string]V, prefix string, value V) map[string]V {
	if entries == nil || len(entries) >= maxPrefixes {
		entries = map[string]V{}
	}
	entries[prefix] = value
	return entries
}

// assume caches a result of Find. The entry is short-lived if the node has seen no configuration or
// the caller was denied. After a denial with no common separator it expires immediately, so that
// one caller can't decide how others' namespaces are split.
func (t *Table) assume(prefix string, separator iceberg.Separator, isDenied bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	lifetime := assumptionLifetime
	switch {
	case isDenied && t.common == "":
		lifetime = 0
	case isDenied, t.advertised == nil:
		lifetime = time.Second
	}
	t.assumed = withEntry(t.assumed, prefix, assumption{separator, time.Now().Add(lifetime)})
}

// Common returns the separator shared by all configurations seen so far, or "" if they differ.
func (t *Table) Common() iceberg.Separator {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.common
}

// advertisedFor returns the separator advertised for prefix, falling back to that of a
// configuration without a prefix. It may be empty.
func (t *Table) advertisedFor(prefix string) iceberg.Separator {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return cmp.Or(t.advertised[prefix], t.advertised[""])
}

// Known returns the separator for a decoded prefix, or "" if it is unknown. isCurrent is false if
// Find would load the configuration.
func (t *Table) Known(prefix string) (_ iceberg.Separator, isCurrent bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if separator, ok := t.advertised[prefix]; ok {
		return separator, true
	}
	assumed := t.assumed[prefix]
	return assumed.separator, time.Now().Before(assumed.expires)
}

// Loader returns the response to GET /v1/config. warehouse may be empty.
type Loader func(warehouse string) (status int, config []byte)

// IsTemporary reports whether a Loader may succeed later. A 500 doesn't count, because a server
// whose clients always send a warehouse may return it every time.
func IsTemporary(status int) bool {
	return status == http.StatusTooManyRequests || status >= http.StatusBadGateway
}

// Find is like Known, but loads the configuration for a new prefix. Requests don't name their
// warehouse, so it first tries without one and then with the prefix as the warehouse. hasFailed is
// true if the last load failed temporarily.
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
		case IsTemporary(status):
			return separator, true
		case status == http.StatusUnauthorized, status == http.StatusForbidden:
			isDenied = true
		}
		if own, ok := t.Known(prefix); ok {
			return own, false
		}
	}
	t.assume(prefix, separator, isDenied)
	return separator, false
}
