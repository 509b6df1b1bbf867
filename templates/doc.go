// Package templates contains the code templates that package generator/emit renders.
//
// Each of these templates writes one file:
//
//	server.tmpl         server.gen.go: API and its input types
//	handlers.tmpl       handlers.gen.go: one handler per operation
//	operations.tmpl     operations.gen.go: the guard's operations table, and the routes
//	shapes.tmpl         shapes.gen.go: the constraints on bodies and parameters
//	table.tmpl          operations.gen.go with "router: none", which generates no other file
//	runtime_table.tmpl  runtime/iceberg_operations.gen.go in this repository
//
// Two more define fragments that the others share:
//
//	operation.tmpl      an operation, the operations table, and shapes
//	getters.tmpl        getters for the optional fields of inputs and models
//
// oapi-codegen writes models.gen.go. The templates in oapi/ replace four of its own:
//
//	oapi/type.tmpl          types and their constants
//	oapi/object.tmpl        the JSON methods of objects with additional properties
//	oapi/union.tmpl         the methods of unions
//	oapi/union-object.tmpl  the JSON methods of unions with additional properties
//
// Write a comment paragraph that includes a name on one line; package emit wraps it.
//
// Programs pass these file names to [Text], so they must not change.
package templates
