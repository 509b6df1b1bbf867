// Package emit generates Go files from a repaired spec and its plan.
//
// oapi-codegen, used as a library, generates the models. Onceberg's templates generate the
// functions of the API, the table of operations and the shapes of request bodies. The same
// input always gives the same files.
//
// This package is kept public only for compatibility, and gets no new names. New code goes into internal packages.
package emit
