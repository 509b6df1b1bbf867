// Package gorm_test tests GORM in the transaction of a request. It is a module of its own, so that the library
// does not require GORM. Run it with ".ci/run databases".
package gorm_test
