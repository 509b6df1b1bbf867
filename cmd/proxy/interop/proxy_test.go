//go:build interop

// Package interop_test runs real engines through the proxy: make interop INTEROP=TestProxy.
package interop_test

import (
	"os"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

func TestMain(m *testing.M) { os.Exit(interop.Main(m, "proxy")) }

// TestProxy uses Apache's server. The test with our catalog server is in cmd/server/tests/interop.
func TestProxy(t *testing.T) {
	interop.DuckDB.RunThroughProxyOnApache(t)
	interop.OldDuckDB.RunThroughProxyOnApache(t)
	t.Run("other engines", func(t *testing.T) {
		interop.SkipIfShort(t)
		interop.PyIceberg.RunThroughProxyOnApache(t)
		interop.Spark.RunThroughProxyOnApache(t)
	})
}
