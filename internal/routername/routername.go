// Package routername has the values of the generator's setting "router" that several packages test for.
package routername

// None selects code without handlers and models.
const None = "none"
