package testproc

import "syscall"

// killWithParent makes the kernel kill the new process when the test process dies.
func killWithParent(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
