package objects

import "strings"

// NormalScheme returns the canonical form of a URL scheme: lowercase, with "s3a" and "s3n" mapped
// to "s3".
func NormalScheme(scheme string) string {
	scheme = strings.ToLower(scheme)
	if scheme == "s3a" || scheme == "s3n" {
		return "s3"
	}
	return scheme
}
