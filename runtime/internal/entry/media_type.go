package entry

import "errors"

// ErrMediaType is the cause of a generated handler's 415. The guard doesn't store that response,
// because no function ran and the client can resend the request with the correct Content-Type.
var ErrMediaType = errors.New("the operation does not accept this media type")
