package files

import (
	"errors"
	"fmt"

	"github.com/onceberg/onceberg/internal/metadata/storage"
)

var (
	// errInvalidName means that no object can have this name.
	errInvalidName = fmt.Errorf("%w: the object store does not accept this name", ErrInvalidLocation)
	// errNoBucket does not prove that a file is missing: the server may have a wrong endpoint.
	errNoBucket = storage.Refusal("the bucket does not exist")
	errStalled  = errors.New("the object store does not respond")
)

// unknownError is a failure of an object store that says nothing about the file. It hides its cause from errors.Is:
// a missing file with credentials, for example, is an fs.ErrNotExist too.
type unknownError struct{ error }
