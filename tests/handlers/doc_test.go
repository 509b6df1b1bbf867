// Package handlers tests the code generated from the Iceberg spec, with and without the validate
// setting.
package handlers
