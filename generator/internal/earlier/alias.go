package earlier

import "fmt"

// AliasDeclaration returns a deprecated alias with its comment. keyword is type or const.
func AliasDeclaration(keyword, name, target string) string {
	return aliasComment(name, target) + fmt.Sprintf("%s %s = %s\n", keyword, name, target)
}

// aliasComment returns an empty line and the doc comment of an earlier name.
func aliasComment(name, target string) string {
	return fmt.Sprintf("\n// %s is an earlier name of %s.\n//\n// Deprecated: Use [%[2]s].\n", name, target)
}
