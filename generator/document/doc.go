// Package document parses an OpenAPI spec into a tree of nodes that remember their line and column.
//
// [Load] reads YAML or JSON and bundles a multi-file spec, and [Document.Check] reports errors with
// their file, line and JSON pointer. Package repair then edits the tree in place, and [Node.JSON]
// serializes it for kin-openapi. The generator can't use kin-openapi throughout, because it drops
// fields that the repairs need, such as the siblings of a $ref.
package document
