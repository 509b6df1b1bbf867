package earlier

import "fmt"

// AliasDeclaration returns the source of a deprecated alias. keyword is "type" or "const".
func AliasDeclaration(keyword, name, target string) string {
	return aliasComment(name, target) + fmt.Sprintf("%s %s = %s\n", keyword, name, target)
}

// aliasComment returns the doc comment for an alias, preceded by a blank line.
func aliasComment(name, target string) string {
	return fmt.Sprintf("\n// %s is an earlier name of %s.\n//\n// Deprecated: Use [%[2]s].\n", name, target)
}
