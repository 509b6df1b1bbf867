// Package gorm_test tests GORM inside a request's transaction. It is a separate module so that the
// library doesn't depend on GORM. Run it with ".ci/run databases".
package gorm_test
