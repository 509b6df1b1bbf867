package backend

import (
	"log/slog"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/internal/database/dsntext"
)

// DatabaseAttr returns log attributes that name the configured databases, without secrets.
func DatabaseAttr(s *settings.Settings) slog.Attr {
	attrs := []slog.Attr{slog.String("database", dsntext.Describe(s.CatalogDSN()))}
	if dsn := s.Idempotency.SQL.DSN; dsn != "" {
		attrs = append(attrs, slog.String("idempotency_database", dsntext.Describe(dsn)))
	}
	return slog.GroupAttrs("", attrs...)
}

// WarehouseAttr returns a log attribute that names the warehouse, without secrets.
func WarehouseAttr(s *settings.Settings) slog.Attr {
	location := warehouseLocation(s)
	if !files.IsLocal(location) {
		location = dsntext.Redact(location)
	}
	return slog.String("warehouse", location)
}
