package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	etcd "go.etcd.io/etcd/client/v3"

	"github.com/onceberg/onceberg/examples/etcd/etcdstore"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/storetest"
)

func TestStore(t *testing.T) {
	client := startEtcd(t)
	factory := func(tb testing.TB) storetest.Instance {
		prefix := uuid.NewString() + "/"
		var offset atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
		s := etcdstore.New(client, prefix, now)
		return storetest.Instance{
			Store:      s,
			Reopen:     func(testing.TB) store.Store { return etcdstore.New(client, prefix, now) },
			Now:        now,
			Advance:    func(d time.Duration) { offset.Add(int64(d)) },
			MaxPayload: etcdstore.MaxPayload,
			Counter:    counter{s},
		}
	}
	storetest.Run(t, factory)
	storetest.RunTransactional(t, factory)
}

// The guard finalizes another attempt's reservation when the resend of a keyless commit succeeds first.
func TestTransactAfterFinalizeByAnotherNode(t *testing.T) {
	s := etcdstore.New(startEtcd(t), "/", time.Now)
	claim := store.Claim{Key: uuid.NewString(), Token: store.NewToken(), Lease: time.Hour, Retain: time.Hour}
	outcome := store.Outcome{Status: http.StatusNoContent, Kind: store.KindBody}
	_, err := s.Transact(t.Context(), claim, func(ctx context.Context) (store.Outcome, store.Decision, error) {
		return outcome, store.Commit, errors.Join(s.Put(ctx, "a", nil), s.Finalize(t.Context(), claim.Key, claim.Token, outcome, time.Hour))
	})
	if !errors.Is(err, store.ErrLeaseLost) {
		t.Errorf("Transact() = %v, want %v", err, store.ErrLeaseLost)
	}
}

// counter stores a count as the length of a value.
type counter struct{ *etcdstore.Store }

func (c counter) Add(ctx context.Context, name string) error {
	value, err := c.Get(ctx, name)
	if err != nil {
		return err
	}
	return c.Put(ctx, name, append(value, '.'))
}

func (c counter) Count(ctx context.Context, name string) (int, error) {
	value, err := c.Get(ctx, name)
	return len(value), err
}

// TestKilledNode kills a node after each of its calls to etcd in turn, and retries on another.
func TestKilledNode(t *testing.T) {
	client := startEtcd(t)
	other, _ := startNode(t, client, 0, time.Minute) // for this node, the first one's lease has expired
	var replays []string
	for calls := 1; ; calls++ {
		key, name := uuid.Must(uuid.NewV7()).String(), fmt.Sprint("ns", calls)
		doomed, node := startNode(t, client, calls, 0)
		if _, err := create(doomed, key, name); err == nil {
			break // the request needs fewer calls
		}
		<-node.Done()

		response, err := create(other, key, name)
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("retry after %d calls = %+v, %v; want 200", calls, response, err)
		}
		replays = append(replays, response.Header.Get("Idempotency-Replayed"))
		got, err := client.Get(t.Context(), fmt.Sprintf("/data/namespaces/[%q]", name))
		if err != nil || len(got.Kvs) != 1 || got.Kvs[0].Version != 1 {
			t.Fatalf("namespace after %d calls = %v, %v; want one write", calls, got, err)
		}
		response, err = create(other, uuid.Must(uuid.NewV7()).String(), name)
		if err != nil || response.StatusCode != http.StatusConflict {
			t.Fatalf("request with a new key = %+v, %v; want 409", response, err)
		}
	}
	if got := strings.Join(replays, ","); got != ",,,,true" {
		t.Errorf("Idempotency-Replayed = %q, want it only after the last of five calls, which commits", got)
	}
}

func create(url, key, name string) (*http.Response, error) {
	r, _ := http.NewRequest("POST", url+"/v1/namespaces", strings.NewReader(fmt.Sprintf(`{"namespace":[%q]}`, name)))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}
	response, err := http.DefaultClient.Do(r)
	if err == nil {
		io.Copy(io.Discard, response.Body)
	}
	return response, err
}

func startEtcd(t *testing.T) *etcd.Client {
	testkit.Need(t, "etcd")
	url, peer := "http://127.0.0.1:"+testkit.FreePort(t), "http://127.0.0.1:"+testkit.FreePort(t)
	cmd := exec.Command("etcd", "--data-dir", t.TempDir(), "--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	cmd.Env = []string{"ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH} // etcd 3.4 needs it on ARM
	testproc.ServeAt(t, cmd, url+"/health")
	client, err := etcd.NewFromURL(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// startNode runs the server in a child process that is killed after its nth call to etcd.
func startNode(t *testing.T, client *etcd.Client, n int, clockOffset time.Duration) (url string, node *testproc.Process) {
	address := "127.0.0.1:" + testkit.FreePort(t)
	cmd := exec.Command(os.Args[0])
	cmd.Env = []string{fmt.Sprintf("NODE_OF_TEST=%s %s %d %d", address, client.Endpoints()[0], n, clockOffset)}
	node, err := testproc.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Kill() })
	if err := node.WaitUntil(t.Context(), func() bool { return strings.Contains(node.Log.String(), "started") }); err != nil {
		t.Fatal(err)
	}
	return "http://" + address, node
}

func TestMain(m *testing.M) {
	var address, endpoint string
	var kv doomedKV
	var clockOffset time.Duration
	if n, _ := fmt.Sscan(os.Getenv("NODE_OF_TEST"), &address, &endpoint, &kv.lastCall, &clockOffset); n == 0 {
		os.Exit(m.Run())
	}
	var err error
	if kv.KV, err = etcd.NewFromURL(endpoint); err == nil {
		err = serve(address, etcdstore.New(&kv, "/", func() time.Time { return time.Now().Add(clockOffset) }))
	}
	panic(err)
}

type doomedKV struct {
	etcd.KV
	lastCall int64
	calls    atomic.Int64
}

func (kv *doomedKV) Do(ctx context.Context, op etcd.Op) (etcd.OpResponse, error) {
	response, err := kv.KV.Do(ctx, op)
	isPurge := len(op.RangeBytes()) > 0
	if !isPurge && kv.calls.Add(1) == kv.lastCall {
		self, _ := os.FindProcess(os.Getpid())
		self.Kill()
		select {}
	}
	return response, err
}
