package files

import (
	"fmt"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// errInvalidName means that no object can have this name.
var errInvalidName = fmt.Errorf("%w: %w", ErrInvalidLocation, objects.ErrInvalidName)
