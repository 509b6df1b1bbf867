// Package emit generates Go files from a repaired spec and its plan.
//
// oapi-codegen, used as a library, generates the models. Onceberg's templates generate the
// functions of the API, the table of operations and the shapes of request bodies. The same
// input always gives the same files.
package emit
