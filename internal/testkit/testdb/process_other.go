//go:build unix && !linux

package testdb

import "syscall"

// signalWithParent has no effect. Only Linux supports it.
func signalWithParent(*syscall.SysProcAttr, syscall.Signal) {}
