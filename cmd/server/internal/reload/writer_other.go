//go:build !linux

package reload

// isOpenForWriting returns false, because only Linux has a system call that detects writers.
func isOpenForWriting(string) bool { return false }
