package objects

import "strings"

// NormalScheme returns the same text for all schemes of one object store: "s3a" and "s3n" mean "s3".
func NormalScheme(scheme string) string {
	scheme = strings.ToLower(scheme)
	if scheme == "s3a" || scheme == "s3n" {
		return "s3"
	}
	return scheme
}
