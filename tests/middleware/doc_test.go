// Package middleware tests the middleware for existing servers, with each router and in each mode.
package middleware
