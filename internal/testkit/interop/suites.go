//go:build interop

package interop

import (
	"context"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop/report"
)

// Suite is a set of tests for one client.
type Suite struct {
	Name    string
	Run     func(context.Context, *testing.T, Run) ([]report.Test, error)
	AtLeast int      // the minimum number of tests
	Skips   []string // tests that are expected to be skipped
	Env     []string // additional environment variables for the client
}

// kitSkips contains the tests that Apache's compatibility kit always skips.
var kitSkips = []string{
	"createTableInUniqueLocation",
	// The empty namespace can't be expressed in a URL.
	"createAndDropEmptyNamespace", "listNamespacesWithEmptyNamespace", "listTablesInEmptyNamespace",
	"namespacePropertiesOnEmptyNamespace", "listViewsInEmptyNamespace",
	// The kit-more suite runs these.
	"testListNestedNamespaces", "testDropNamespaceWithNestedNamespace",
	"testNamespaceWithSlash", "testTableNameWithSlash",
}

// Class name prefixes.
const (
	apacheKit   = "org.apache.iceberg.rest.RESTCompatibilityKit"
	JavaPackage = "onceberg.interop."
)

// JavaSuites returns Apache's compatibility kit, plus the tests that drop responses to the Java
// client.
func JavaSuites() []Suite {
	return []Suite{
		{Name: "kit-catalog", AtLeast: 106, Skips: kitSkips, Run: kit(apacheKit + "CatalogTests")},
		{Name: "kit-views", AtLeast: 51, Skips: kitSkips, Run: kit(apacheKit + "ViewCatalogTests")},
		{Name: "kit-more", AtLeast: 4, Run: kit(JavaPackage+"SlashesAndLevelsTest",
			"testNamespaceWithSlash", "testTableNameWithSlash",
			"testListNestedNamespaces", "testDropNamespaceWithNestedNamespace")},
		{Name: "java-lost", AtLeast: 23, Run: JavaTests("LostResponseTest", "RacingClientsTest")},
	}
}
