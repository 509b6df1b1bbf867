package backend

import (
	"cmp"
	"context"
	"fmt"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/vending"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// configureStorage sets up the metadata cache and credential vending.
func configureStorage(ctx context.Context, s *settings.Settings, config *catalog.Config) error {
	config.CacheSize = cmp.Or(s.Storage.CacheSize, -1)
	v := s.Storage.Vending
	if v.Role == "" {
		return nil
	}
	credentials, err := vending.NewS3(ctx, vending.Config{
		Role: v.Role, ExternalID: v.ExternalID, Lifetime: v.Lifetime, STSEndpoint: v.STSEndpoint, ClientEndpoint: v.ClientEndpoint,
	}, s.Catalog.IO)
	if err != nil {
		return fmt.Errorf("catalog.vending.role: %w", err)
	}
	config.Credentials = credentials
	if s.Auth.RulesFile == "" {
		config.Logger.WarnContext(ctx, "catalog.vending.role is set without auth.rules-file: every client can get credentials to write all files")
	}
	return nil
}
