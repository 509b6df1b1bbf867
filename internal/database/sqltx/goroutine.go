package sqltx

import (
	"runtime"
	"strconv"
	"strings"
)

// goroutineID tells a handler's goroutines apart, which nothing else can: they share one context
// and one database handle. Zero means unknown.
type goroutineID uint64

// currentGoroutine returns the caller's ID. It walks the stack, which takes tens of
// microseconds, so it is used only after errors and around savepoints.
func currentGoroutine() goroutineID {
	var buffer [32]byte
	header := string(buffer[:runtime.Stack(buffer[:], false)]) // "goroutine 7 [running]:"
	number, _, _ := strings.Cut(strings.TrimPrefix(header, "goroutine "), " ")
	id, _ := strconv.ParseUint(number, 10, 64)
	return goroutineID(id)
}
