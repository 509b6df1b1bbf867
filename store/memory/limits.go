package memory

import (
	"fmt"
	"time"

	"github.com/onceberg/onceberg/store"
)

// Defaults for Options.MaxEntries and Options.MaxBytes.
const (
	DefaultMaxEntries = 10_000
	DefaultMaxBytes   = 256 << 20
)

// Options configures New. The zero value is a working configuration.
type Options struct {
	// MaxEntries is the maximum number of records, including reservations. A single principal can
	// use half of them. Zero means DefaultMaxEntries.
	MaxEntries int
	// MaxBytes limits the total size of the stored payloads. Once it is reached new keys are
	// rejected, but requests that are already running may still store their responses. A single
	// principal can use half of it. Zero means DefaultMaxBytes.
	MaxBytes int64
	// Clock returns the current time, for leases and expiry. It must be safe for concurrent use.
	// Nil means time.Now.
	Clock func() time.Time
}

func (o Options) withDefaults() (Options, error) {
	if o.MaxEntries < 0 || o.MaxBytes < 0 {
		return o, fmt.Errorf("memory: MaxEntries (%d) and MaxBytes (%d) must not be negative", o.MaxEntries, o.MaxBytes)
	}
	if o.MaxEntries == 0 {
		o.MaxEntries = DefaultMaxEntries
	}
	if o.MaxBytes == 0 {
		o.MaxBytes = DefaultMaxBytes
	}
	if o.Clock == nil {
		o.Clock = time.Now
	}
	return o, nil
}

// usage is the count and total payload size of a principal's records.
type usage struct {
	entries int
	bytes   int64
}

// addUsage adjusts a principal's usage. The deltas are negative when a record is deleted. The
// caller must hold mu.
func (s *Store) addUsage(principal store.Hash, entries, bytes int) {
	s.bytes += int64(bytes)
	u := s.principals[principal]
	u.entries += entries
	u.bytes += int64(bytes)
	s.principals[principal] = u
	if u.entries == 0 {
		delete(s.principals, principal)
	}
}

// checkLimits returns store.ErrFull if the principal can't add a record, even after expired records
// have been deleted. The caller must hold mu.
func (s *Store) checkLimits(principal store.Hash, now time.Time) error {
	if s.reachedLimit(principal) == "" {
		return nil
	}
	s.deleteExpired(now, len(s.entries))
	if limit := s.reachedLimit(principal); limit != "" {
		return fmt.Errorf("memory: %w: %s", store.ErrFull, limit)
	}
	return nil
}

// reachedLimit describes the limit that the principal has reached. It returns "" if the principal
// can add a record.
func (s *Store) reachedLimit(principal store.Hash) string {
	own := s.principals[principal]
	switch {
	case len(s.entries) >= s.options.MaxEntries:
		return "MaxEntries limit reached"
	case s.bytes >= s.options.MaxBytes:
		return "MaxBytes limit reached"
	case own.entries > (s.options.MaxEntries-1)/2:
		return "per-principal limit reached (half of MaxEntries)"
	case own.bytes > (s.options.MaxBytes-1)/2:
		return "per-principal limit reached (half of MaxBytes)"
	}
	return ""
}
