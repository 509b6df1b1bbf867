// Package alias writes the declarations that keep an earlier Go name.
package alias

import "fmt"

// Declaration returns a deprecated alias with its comment. keyword is type or const.
func Declaration(keyword, name, target string) string {
	return Comment(name, target) + fmt.Sprintf("%s %s = %s\n", keyword, name, target)
}

// Comment returns an empty line and the doc comment of an earlier name.
func Comment(name, target string) string {
	return fmt.Sprintf("\n// %s is an earlier name of %s.\n//\n// Deprecated: Use [%[2]s].\n", name, target)
}
