// Package differential compares the catalog with Iceberg's Java library and with PyIceberg, on seeded random input.
//
//   - TestMetadata applies sequences of updates to tables and views, with the metadata engine and with Java.
//   - TestPlanning lets Java write tables, and reads them with scans that the server plans and that the client plans.
//
// Each test starts one JVM, with the classes in tests/clients/java/src/test/java/onceberg/differential. A failure names its
// seed, and -seed repeats it:
//
//	make differential SEQUENCES=2000 TABLES=200
//	go test -tags interop -v ./cmd/server/tests/differential -run TestMetadata -seed 17 -sequences 1
//
// The tests need Java 17 with Maven, and Python 3.
package differential
