package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// The network loses the first response, so the Transport retries and gets the stored one.
func ExampleTransport() {
	url, stop := startCatalog()
	defer stop()

	// Without DisableKeepAlives, net/http would retry the request itself.
	network := &http.Transport{DisableKeepAlives: true}
	transport, err := client.NewTransport(client.Options{
		Operations: generated.Operations,
		Base:       network,
		OnAttempt: func(a client.Attempt) {
			fmt.Printf("%s, attempt %d: %d, replayed: %v, lost: %v\n",
				a.Operation.ID, a.Number, a.Status, a.Replayed, a.Cause != nil)
		},
	})
	if err != nil {
		panic(err)
	}
	catalog := http.Client{Transport: transport}
	response, err := catalog.Post(url+"/v1/namespaces", "application/json", strings.NewReader(`{"namespace":["db"]}`))
	if err != nil {
		panic(err)
	}
	defer response.Body.Close()
	fmt.Println(response.Status)
	// Output:
	// createNamespace, attempt 1: 0, replayed: false, lost: true
	// createNamespace, attempt 2: 200, replayed: true, lost: false
	// 200 OK
}

// If no attempt gets a response, StateUnknown reports whether the mutation may have been applied.
func ExampleError() {
	url, stop := startCatalog()
	defer stop()

	network := &http.Transport{DisableKeepAlives: true}
	transport, err := client.NewTransport(client.Options{Operations: generated.Operations, Base: network, MaxAttempts: 1})
	if err != nil {
		panic(err)
	}
	catalog := http.Client{Transport: transport}
	_, err = catalog.Post(url+"/v1/namespaces", "application/json", strings.NewReader(`{"namespace":["db"]}`))
	if failure, ok := errors.AsType[*client.Error](err); ok {
		fmt.Println(failure.Operation, failure.Attempts, errors.Is(err, client.ErrAttempts))
		fmt.Println("may have been applied:", failure.StateUnknown)
	}
	// Output:
	// createNamespace 1 true
	// may have been applied: true
}

// startCatalog starts a catalog behind a proxy that drops the first response to a mutation.
func startCatalog() (url string, stop func()) {
	records, err := memory.New(memory.Options{})
	if err != nil {
		panic(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{})
	if err != nil {
		panic(err)
	}
	server := httptest.NewServer(newBackend().handler(guard))
	var mutations atomic.Int32
	proxy, err := clienttest.NewProxy(server.URL, func(r *http.Request) clienttest.Fault {
		if r.Method == http.MethodPost && mutations.Add(1) == 1 {
			return clienttest.Fault{Kind: clienttest.DropResponse}
		}
		return clienttest.Fault{}
	})
	if err != nil {
		panic(err)
	}
	return proxy.URL, func() {
		_ = proxy.Close()
		server.Close()
		_ = guard.Close(context.Background())
		_ = records.Close()
	}
}
