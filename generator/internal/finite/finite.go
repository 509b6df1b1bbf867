// Package finite names the shapes with which a handler refuses NaN and infinity in an input that the function gets as text.
// plan.Operation gets no new fields, so these shapes have keys of their own in its map Shapes. They are in Plan.ExactShapes.
package finite

// PartsKey is the key for a multipart form.
const PartsKey = "numbers in (parts)"

// ParameterKey returns the key for a parameter such as "query filter".
func ParameterKey(parameter string) string { return "numbers in (" + parameter + ")" }
