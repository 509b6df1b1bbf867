//go:build unix && !linux

package testproc

import "syscall"

// killWithParent has no effect. Only Linux supports it.
func killWithParent(*syscall.SysProcAttr) {}
