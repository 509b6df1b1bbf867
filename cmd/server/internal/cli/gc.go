package cli

import (
	"os"
	"runtime/debug"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// configureGC sets defaults for GOGC and GOMEMLIMIT unless the environment does. An idle server has
// a heap of about 5 MB, so Go's default GOGC would trigger many collections a second. The memory
// limit keeps a large heap from growing by the same factor.
func configureGC(s *settings.Settings) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800)
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		const base, copiesOfWork = 128 << 20, 3
		limit := base + copiesOfWork*s.MaxWork + s.Storage.CacheSize
		if s.Idempotency.StoreType == settings.StoreMemory {
			limit += s.Idempotency.MaxBytes
		}
		debug.SetMemoryLimit(limit)
	}
}
