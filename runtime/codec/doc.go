// Package codec implements the behavior shared by generated handlers. Other code needs only Route
// and ErrOtherVariant.
//
// A handler reads its input from a Request with Required, Optional and Body, calls the API's
// function, and writes the result with Respond. A JSON body is read in a single pass that checks
// its syntax, validates it against its Shape and fills in the Go value.
package codec
