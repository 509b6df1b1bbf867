// Package templates contains the templates of the generated code. Package generator/emit renders them.
//
// Each of these templates writes one file:
//
//	server.tmpl         server.gen.go: API, the inputs of its functions, and the routes
//	handlers.tmpl       handlers.gen.go: the handler of each operation
//	operations.tmpl     operations.gen.go: the table of operations for the guard
//	shapes.tmpl         shapes.gen.go: the checks of bodies and parameters
//	table.tmpl          operations.gen.go for the router "none", which gets no other file
//	runtime_table.tmpl  runtime/iceberg_operations.gen.go in this repository
//
// Two templates write no file, and only define parts that the others share:
//
//	operation.tmpl      an operation, the table of operations, and shapes
//	getters.tmpl        the methods that read optional fields, for inputs and models
//
// oapi-codegen writes models.gen.go. The templates in oapi/ replace four of its own:
//
//	oapi/type.tmpl          types and their constants
//	oapi/object.tmpl        the JSON methods of objects with additional properties
//	oapi/union.tmpl         the methods of unions
//	oapi/union-object.tmpl  the JSON methods of unions with additional properties
//
// Programs pass these file names to [Text], so the names do not change.
package templates
