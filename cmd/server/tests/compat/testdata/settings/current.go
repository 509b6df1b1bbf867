//go:build current

package main

import (
	"context"

	"github.com/onceberg/onceberg/runtime"
)

func init() {
	wrote = runtime.WroteMetadata
	config.ReadMetadata = func(context.Context, string) ([]byte, error) { return []byte(file), nil }
}
