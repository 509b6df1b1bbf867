package runner

import (
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// prerequisiteError makes a case inconclusive because a request that is not under test failed.
type prerequisiteError struct {
	operation string
	response  rest.Response
	text      string
}

func (e *prerequisiteError) Error() string { return e.text }

// PrerequisiteFailed returns the error for a setup request that got an unsuccessful response.
func PrerequisiteFailed(operation string, got rest.Response) error {
	return &prerequisiteError{operation, got, fmt.Sprintf("setup failed: %s returned %v", operation, got)}
}
