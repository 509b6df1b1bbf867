package matrix

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// fault is a failure injected into the mutation's first attempt. A name ending in "before" or
// "after" says whether it strikes before or after the change is applied.
type fault struct {
	name             string
	inGateway        func(exchange)
	inAuthentication func(*world)
	inHandler        func(context.Context, attempt) reply
	// inCommit replaces the commit in the application's transaction middleware. It returns the
	// failure, or the zero reply on success.
	inCommit func(w *world, end func(isCommitted bool)) reply
	// gatewayTimesOut makes the gateway return 504 after a second while the server keeps working.
	gatewayTimesOut bool
	only            func(*operation) bool // optional
}

// attempt is one run of a handler.
type attempt struct {
	*world
	node  *node
	apply func() reply
}

const (
	// serverTimeout is the timeout of the stock middleware.
	serverTimeout = 10 * time.Second
	// shortDelay outlasts every client's first retries.
	shortDelay = 6 * time.Second
	// longDelay is longer than serverTimeout and DuckDB's timeout.
	longDelay = 40 * time.Second
)

// faultPanic is the value of injected panics. Any other panic is a defect.
const faultPanic = "fault"

// noFault runs the event between the client's table load and its request.
var noFault = &fault{name: "none"}

var faults = append(gatewayFaults(), serverFaults()...)

func retryLater(status int) reply {
	r := errorReply(status, "SlowDownException")
	r.retryAfter = true
	return r
}

func gatewayFaults() []*fault {
	all := []*fault{
		noFault,
		{name: "gateway-429-before", inGateway: func(x exchange) { x.runEvent(); retryLater(429).write(x.writer) }},
		{name: "gateway-repeats-after", inGateway: func(x exchange) { x.forward(); x.runEvent(); x.respond(x.forward()) }},
		{name: "partial-after", inGateway: func(x exchange) { response := x.forward(); x.runEvent(); x.respondHalf(response) }},
		{name: "overtaken-before", inGateway: func(x exchange) {
			time.AfterFunc(shortDelay, func() { x.detached().forward() })
			x.runEvent()
			http.Error(x.writer, "gateway", http.StatusGatewayTimeout)
		}},
	}
	add := func(name string, fail func(exchange)) {
		all = append(all,
			&fault{name: name + "-before", inGateway: func(x exchange) { x.runEvent(); fail(x) }},
			&fault{name: name + "-after", inGateway: func(x exchange) { x.forward(); x.runEvent(); fail(x) }})
	}
	add("lost", func(x exchange) { x.disconnect() })
	add("silent", func(x exchange) { x.goSilent() })
	add("gateway-503-retry", func(x exchange) { retryLater(503).write(x.writer) })
	for _, status := range []int{500, 502, 503, 504} {
		add(fmt.Sprint("gateway-", status), func(x exchange) { http.Error(x.writer, "gateway", status) })
	}
	return all
}

// aroundChange returns two copies of f: one calls fail before the change is applied, and the other
// after. fail may call a.apply to finish as the handler normally would.
func aroundChange(f fault, fail func(context.Context, attempt) reply) []*fault {
	before, after := f, f
	before.name, after.name = f.name+"-before", f.name+"-after"
	before.inHandler = func(ctx context.Context, a attempt) reply { a.runEvent(); return fail(ctx, a) }
	after.inHandler = func(ctx context.Context, a attempt) reply {
		result := a.apply()
		a.apply = func() reply { return result }
		return before.inHandler(ctx, a)
	}
	return []*fault{&before, &after}
}

func serverFaults() []*fault {
	all := []*fault{
		{name: "503-retry-before", inHandler: func(_ context.Context, a attempt) reply { a.runEvent(); return retryLater(503) }},
		{
			name:      "500-sent-after", // the event follows the response
			inHandler: func(_ context.Context, a attempt) reply { a.apply(); return serviceFailure },
			inGateway: func(x exchange) { response := x.forward(); x.runEvent(); x.respond(response) },
		},
		{name: "slow-login-before", gatewayTimesOut: true, inAuthentication: func(w *world) { w.runEvent(); sleep(shortDelay) }},
		{name: "half-transaction", only: func(op *operation) bool { return op.name == "transaction" }, inHandler: func(_ context.Context, a attempt) reply {
			a.locked(func() { a.stopsHalfway = true })
			defer a.runEvent()
			return a.apply()
		}},
	}
	add := func(name string, gatewayTimesOut bool, fail func(context.Context, attempt) reply) {
		all = append(all, aroundChange(fault{name: name, gatewayTimesOut: gatewayTimesOut}, fail)...)
	}
	for _, status := range []int{500, 502, 503, 504} {
		add(fmt.Sprint(status), false, func(context.Context, attempt) reply { return errorReply(status, "ServiceFailureException") })
	}
	add("running", true, func(_ context.Context, a attempt) reply { sleep(shortDelay); return a.apply() })
	add("slow", false, func(_ context.Context, a attempt) reply { sleep(longDelay); return a.apply() })
	add("deadline", false, hangUntilDeadline)
	add("panic", false, func(context.Context, attempt) reply { panic(faultPanic) })
	add("crash", false, func(_ context.Context, a attempt) reply {
		a.node.crash()
		return errorReply(500, "InternalServerError")
	})
	return all
}

// hangUntilDeadline returns without a response just after ctx is done.
func hangUntilDeadline(ctx context.Context, _ attempt) reply {
	<-ctx.Done()
	yieldToTimers()
	return reply{}
}
