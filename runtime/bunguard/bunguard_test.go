package bunguard_test

import (
	"database/sql"
	"testing"

	_ "github.com/onceberg/onceberg/runtime/bunguard"
)

// A second driver with the same name would panic at the start of an application.
func TestRegistersNoDriver(t *testing.T) {
	if names := sql.Drivers(); len(names) > 0 {
		t.Errorf("sql.Drivers() = %v, want none", names)
	}
}
