package middleware

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/txcatalog"
	"github.com/onceberg/onceberg/runtime"
)

func TestMain(m *testing.M) { os.Exit(testdb.Main(m).Run()) }

// forEachTransactionPosition runs a test against a fresh PostgreSQL catalog for each router and
// position. The subtests run sequentially, because together they would exceed the server's
// connection limit.
func forEachTransactionPosition(t *testing.T, routers []txcatalog.Router, test func(*testing.T, *txcatalog.Catalog, txcatalog.Router, txcatalog.Position)) {
	t.Parallel()
	for _, router := range routers {
		for _, position := range txcatalog.Positions {
			t.Run(string(router)+"/"+string(position), func(t *testing.T) { test(t, txcatalog.New(t), router, position) })
		}
	}
}

// tableClient uses the table sales.orders over the network.
type tableClient struct {
	t          *testing.T
	url, token string
}

const ordersPath = "/v1/namespaces/sales/tables/orders"

// createOrders creates the table, and returns a client for it.
func createOrders(t *testing.T, url string) tableClient {
	t.Helper()
	c := tableClient{t, url, "creator"}
	if status, body := c.send("POST /v1/namespaces/sales/tables", "", `{"name":"orders","schema":{"type":"struct","fields":[]}}`); status != 200 {
		t.Fatalf("createTable returned %d %s, want 200", status, body)
	}
	return c
}

// send returns status 0 if the connection breaks. It always opens a new connection, so that
// net/http doesn't retry the request.
func (c tableClient) send(request, key, body string) (int, string) {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+c.token)
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

// commit retries a commit until it is no longer in progress. The guard itself waits before each
// 503.
func (c tableClient) commit(key, body string) (status int, response string) {
	for range 100 {
		if status, response = c.send("POST "+ordersPath, key, body); status != http.StatusServiceUnavailable {
			break
		}
	}
	return status, response
}

// firstSnapshot returns a commit that adds a snapshot to an empty table.
func firstSnapshot(id int) string {
	return fmt.Sprintf(`{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],"updates":[
		{"action":"add-snapshot","snapshot":{"snapshot-id":%d,"sequence-number":1,"timestamp-ms":%d,"manifest-list":"file:///%[1]d.avro","summary":{"operation":"append"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[1]d}]}`, id, time.Now().UnixMilli())
}

func (c tableClient) wantSnapshots(want ...int) {
	c.t.Helper()
	var table struct {
		Metadata struct {
			Snapshots []struct {
				ID int `json:"snapshot-id"`
			}
		}
	}
	c.token = "reader"
	status, body := c.send("GET "+ordersPath, "", "")
	if err := json.Unmarshal([]byte(body), &table); err != nil || status != 200 {
		c.t.Fatalf("loadTable returned %d %s, want 200 with JSON", status, body)
	}
	var got []int
	for _, snapshot := range table.Metadata.Snapshots {
		got = append(got, snapshot.ID)
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("the table has the snapshots %v, want %v", got, want)
	}
}

func TestPostgresRejectedCommitIsRolledBack(t *testing.T) {
	for name, key := range map[string]string{"with a key": newKey(), "without a key": ""} {
		t.Run(name, func(t *testing.T) {
			forEachTransactionPosition(t, txcatalog.Routers, func(t *testing.T, c *txcatalog.Catalog, router txcatalog.Router, position txcatalog.Position) {
				client := createOrders(t, c.StartNode(router, position, runtime.Config{}))
				c.AfterNextWrite(func(context.Context) error { return errors.New("over quota") })
				if status, body := client.commit(key, firstSnapshot(7)); status != 400 || !strings.Contains(body, "over quota") {
					t.Errorf("got %d %.200s, want the handler's 400", status, body)
				}
				client.wantSnapshots()
			})
		})
	}
}

func TestPostgresDisconnectBehindTimeoutLosesNoRows(t *testing.T) {
	forEachTransactionPosition(t, []txcatalog.Router{txcatalog.HTTP}, func(t *testing.T, c *txcatalog.Catalog, router txcatalog.Router, position txcatalog.Position) {
		node := c.StartNode(router, position, runtime.Config{})
		client, key, commit := createOrders(t, c.StartGateway(txcatalog.Disconnect, 1, node, node)), newKey(), firstSnapshot(7)
		if status, body := client.commit(key, commit); status != 0 {
			t.Fatalf("first attempt returned %d %s, want a lost response", status, body)
		}
		switch status, body := client.commit(key, commit); {
		case status == 200:
			client.wantSnapshots(7)
		case status == 500 && strings.Contains(body, runtime.TypeStateUnknown) && position == txcatalog.TransactionBefore:
			client.wantSnapshots() // the guard cannot see the rollback
		default:
			t.Errorf("retry returned %d %s, want 200, or an unknown state if the transaction precedes the guard", status, body)
		}
	})
}

func TestPostgresConflictsNeedOneConnectionEach(t *testing.T) {
	forEachTransactionPosition(t, []txcatalog.Router{txcatalog.EchoGroup}, func(t *testing.T, c *txcatalog.Catalog, router txcatalog.Router, position txcatalog.Position) {
		const writers = 3 * txcatalog.PoolSize
		client := createOrders(t, c.StartNode(router, position, runtime.Config{}))
		statuses, start := make([]int, writers), make(chan struct{})
		var group sync.WaitGroup
		for i := range statuses {
			writer, key := tableClient{t, client.url, fmt.Sprint("writer", i)}, newKey()
			group.Go(func() {
				<-start
				statuses[i], _ = writer.send("POST "+ordersPath, key, firstSnapshot(i+1))
			})
		}
		close(start)
		group.Wait()
		counts := map[int]int{}
		for _, status := range statuses {
			counts[status]++
		}
		if want := map[int]int{200: 1, 409: writers - 1}; !maps.Equal(counts, want) {
			t.Errorf("the statuses are %v, want %v", counts, want)
		}
		if count := c.SecondConnections(); count > 0 {
			t.Errorf("%d subrequests asked for a connection while their request held one, want 0", count)
		}
		client.wantSnapshots(slices.Index(statuses, 200) + 1)
	})
}

// In each deploy, a client starts on a new node and loses the response to a commit. Its next request reaches an old node.
func TestPostgresRollingDeploys(t *testing.T) {
	forEachTransactionPosition(t, []txcatalog.Router{txcatalog.HTTP}, func(t *testing.T, c *txcatalog.Catalog, router txcatalog.Router, position txcatalog.Position) {
		ignoring := c.StartNode(router, txcatalog.NoGuard, runtime.Config{})
		hiding := c.StartNode(router, position, runtime.Config{HideLifetime: true})
		advertising := c.StartNode(router, position, runtime.Config{})
		for _, deploy := range []struct {
			name, newNode, oldNode string
			wantRetry              int // 0 if the client does not repeat the commit
		}{
			{"first deploy", hiding, ignoring, 0},
			{"second deploy", advertising, hiding, 200},
			{"single deploy, after which Java deletes its files", advertising, ignoring, 409},
		} {
			client := createOrders(t, c.StartGateway(txcatalog.LoseResponse, 1, deploy.newNode, deploy.oldNode))
			key, commit, retry := "", firstSnapshot(7), 0
			if _, config := client.send("GET /v1/config", "", ""); strings.Contains(config, "idempotency-key-lifetime") {
				key = newKey()
			}
			if status, body := client.commit(key, commit); status != 0 {
				t.Fatalf("%s: first attempt returned %d %s, want a lost response", deploy.name, status, body)
			}
			if key != "" { // Iceberg's Java client repeats only a commit with a key
				retry, _ = client.commit(key, commit)
			}
			if position == txcatalog.NoGuard {
				deploy.wantRetry = 0
			}
			if retry != deploy.wantRetry {
				t.Errorf("%s: the retry got %d, want %d", deploy.name, retry, deploy.wantRetry)
			}
			client.wantSnapshots(7)
			client.send("DELETE "+ordersPath, "", "") // createOrders fails if the table remains
		}
	})
}
