package testdb

import "syscall"

// signalWithParent makes the kernel send the signal to the new process when the test process dies.
func signalWithParent(attr *syscall.SysProcAttr, sig syscall.Signal) { attr.Pdeathsig = sig }
