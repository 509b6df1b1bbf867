// Package document reads an OpenAPI spec into a tree of nodes that remember their line and column.
//
// Load reads YAML or JSON, and joins the files of a spec. Check reports errors with the file, the line and the JSON pointer.
// Package repair then changes the tree in place, and Node.JSON writes it for kin-openapi. The generator does not use
// kin-openapi for all of this, because it drops fields that the repairs need, such as keywords next to a $ref.
package document
