// Package emit generates Go files from a repaired spec and its plan.
//
// oapi-codegen, used as a library, generates the models. Onceberg's own templates generate the API,
// the operations table and the request body shapes. [Render] produces the files, deterministically,
// and [Write] stores them.
package emit
