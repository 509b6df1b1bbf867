//go:build unix && !linux

package testproc

import "syscall"

// SignalWithParent does nothing, because only Linux supports parent-death signals.
func SignalWithParent(*syscall.SysProcAttr, syscall.Signal) {}
