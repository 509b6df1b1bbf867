// Package deployments runs the conformance suite against cmd/server in each supported deployment.
//
// Deployments differ in the database, the mode of idempotency, and the number of servers. In
// each of them, all requests and responses must also conform to Iceberg's specification.
package deployments
