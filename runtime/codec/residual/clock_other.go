//go:build !linux

package residual

import "time"

var epoch = time.Now()

// threadTime includes pauses, because package syscall has a thread's CPU time only on Linux.
func threadTime() time.Duration { return time.Since(epoch) }
