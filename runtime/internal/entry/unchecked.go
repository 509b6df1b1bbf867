package entry

import "errors"

// ErrUnchecked is the cause of a generated handler's 415, and of its 413 for a value that is too
// costly to validate. The guard doesn't store those responses, because no function ran and a retry
// may pass: with the correct Content-Type, or on a node that is less busy.
var ErrUnchecked = errors.New("the request could not be validated")
