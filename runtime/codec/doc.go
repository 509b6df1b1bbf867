// Package codec has the behaviour that generated handlers share. Other code needs only
// Route and ErrOtherVariant.
//
// A handler reads its input from a Request with Required, Optional and Body, calls the function of
// the API, and writes the result with Respond. A JSON body is read once: the same pass checks its
// syntax, checks its Shape, and fills the Go value.
package codec
