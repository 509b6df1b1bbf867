package rest

// Values of SendOptions.Note that change the command for a request.
const (
	// NewTokenNote marks a request with a token from WithNewToken.
	NewTokenNote = "new token"
	// LateNote begins the note of a late retry. A number follows.
	LateNote = "seconds after the first attempt: "
)
