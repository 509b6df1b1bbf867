package testproc

import (
	"cmp"
	"syscall"
)

// SignalWithParent makes the kernel send a signal to a new process when the test process dies.
// It keeps the signal of an earlier call.
func SignalWithParent(attr *syscall.SysProcAttr, sig syscall.Signal) {
	attr.Pdeathsig = cmp.Or(attr.Pdeathsig, sig)
}
