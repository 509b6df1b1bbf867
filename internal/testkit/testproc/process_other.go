//go:build unix && !linux

package testproc

import "syscall"

// SignalWithParent has no effect. Only Linux supports it.
func SignalWithParent(*syscall.SysProcAttr, syscall.Signal) {}
