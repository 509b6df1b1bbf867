// Package handlers tests the code that is generated from Iceberg's spec, with and without the setting
// validate.
package handlers
