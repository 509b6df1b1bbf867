// Package storage tests the catalog server on MinIO: faults of the object store, the metadata cache, and vended credentials.
// The tests have the build tag interop; "make test-minio" installs MinIO and runs them.
package storage
