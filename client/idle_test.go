package client_test

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

// A mutation succeeds, and arrives once, although the server closes the idle connection at that moment.
func TestIdleClose(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*client.Options){
		"with keys":    func(*client.Options) {},
		"without keys": func(o *client.Options) { o.DisableKeys = true },
	} {
		synctest.Test(t, func(t *testing.T) {
			var mutations atomic.Int32
			url := pipenet.Serve(t, testkit.NewIdleClosingServer(time.Second, func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet {
					mutations.Add(1)
				}
				io.WriteString(w, configWithKeys)
			}))
			transport := newNetworkTransport(t, &http.Transport{DialContext: pipenet.Dial}, change)
			url += "/v1/namespaces"
			streamed := newPost(t, url)
			streamed.GetBody = nil
			for i, r := range []*http.Request{newPost(t, url), newPost(t, url), streamed, newRequest(t, http.MethodDelete, url+"/db", "")} {
				response, err := transport.RoundTrip(r)
				if err != nil || mutations.Swap(0) != 1 {
					t.Fatalf("%s: request %d has failed, or has not arrived once: %v", name, i, err)
				}
				response.Body.Close()
				<-time.After(time.Second)
			}
		})
	}
}
