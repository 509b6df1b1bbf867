// Package separators remembers the namespace-separator that a server advertises in GET /v1/config. Clients keep
// their configuration while a node restarts, so a node that has not served it yet must load it.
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

// assumptionLifetime limits the harm of a failure of the configuration that has looked like a refusal.
const assumptionLifetime = time.Minute

// Table has the separator of each prefix. The zero value is an empty table. It is safe for concurrent use.
type Table struct {
	// OnOtherSeparator is called for each configuration whose separator is not the default. It is optional, and
	// must be set before the first request.
	OnOtherSeparator func()

	mu         sync.RWMutex
	advertised map[string]iceberg.Separator
	// assumed has the prefixes that no configuration has named. Anybody can add some, so they never displace advertised ones.
	assumed map[string]assumption
	common  iceberg.Separator // see Common
}

// assumption is a result of Find.
type assumption struct {
	separator iceberg.Separator
	expires   time.Time
}

// Learn records the separator in the body of a response to GET /v1/config, and returns it.
func (t *Table) Learn(config []byte) iceberg.Separator {
	var parsed struct{ Defaults, Overrides map[string]string }
	_ = json.Unmarshal(config, &parsed) // members of other types stay empty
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

// withEntry sets an entry of a map. It starts a new map if the map is nil or full.
func withEntry[V any](entries map[string]V, prefix string, value V) map[string]V {
	if entries == nil || len(entries) >= maxPrefixes {
		entries = map[string]V{}
	}
	entries[prefix] = value
	return entries
}

// assume records a result of Find. A node that has seen no configuration tries again soon. If the principal was denied, it
// does so at once, so that no caller can decide how the namespaces of others are split.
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

// Common returns the separator that all configurations have had so far. It is empty if they differ.
func (t *Table) Common() iceberg.Separator {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.common
}

// advertisedFor returns the separator of the configuration that names a prefix, or else of the one that names none. It may be empty.
func (t *Table) advertisedFor(prefix string) iceberg.Separator {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return cmp.Or(t.advertised[prefix], t.advertised[""])
}

// Known returns the separator of a decoded prefix, which is empty if it is unknown. isCurrent is false if Find would
// load the configuration.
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

// IsTemporary reports whether a Loader may succeed later. A 500 does not count, because a server whose clients always
// send a warehouse may fail like that each time.
func IsTemporary(status int) bool {
	return status == http.StatusTooManyRequests || status >= http.StatusBadGateway
}

// Find is like Known, but loads the configuration for a new prefix. A request does not name its warehouse, so Find
// tries none, and then the prefix. hasFailed is true if the last load has failed temporarily.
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
