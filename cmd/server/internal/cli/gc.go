package cli

import (
	"os"
	"runtime/debug"

	"github.com/onceberg/onceberg/cmd/server/settings"
)

// configureGC sets the options of the garbage collector that the environment does not set. The heap of an idle server
// has about 5 MB, so Go's default would collect many times a second. The memory limit prevents a large heap from
// growing by the same factor.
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
