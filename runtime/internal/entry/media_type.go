package entry

import "errors"

// ErrMediaType is the cause of a generated handler's 415. The guard does not store that response: no function has
// run, and the client can send the same request again with the right Content-Type.
var ErrMediaType = errors.New("the operation does not accept this media type")
