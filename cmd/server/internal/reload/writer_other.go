//go:build !linux

package reload

// isOpenForWriting returns false, because only Linux has a call that finds writers.
func isOpenForWriting(string) bool { return false }
