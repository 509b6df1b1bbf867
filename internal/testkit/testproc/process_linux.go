package testproc

import (
	"cmp"
	"syscall"
)

// SignalWithParent makes the kernel send sig to the child when the test process dies. If a signal
// is already set, it is kept.
func SignalWithParent(attr *syscall.SysProcAttr, sig syscall.Signal) {
	attr.Pdeathsig = cmp.Or(attr.Pdeathsig, sig)
}
