package main

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/pipenet"
)

// startProxy runs the command on pipes until the test ends, and returns its URL.
func startProxy(tb testing.TB, catalog string, flags ...string) string {
	tb.Helper()
	return startProxyOn(tb, pipes, catalog, flags...)
}

func startProxyOn(tb testing.TB, network network, catalog string, flags ...string) string {
	tb.Helper()
	return startWithDefaults(tb, network, catalog, append([]string{"--attempts=3", "--check-interval=1h"}, flags...)...)
}

// startWithDefaults is like startProxyOn, but keeps the default attempts and check interval.
func startWithDefaults(tb testing.TB, network network, catalog string, flags ...string) string {
	tb.Helper()
	output, stdout := io.Pipe()
	exitCode := make(chan int)
	go func() {
		args := append([]string{"--catalog", catalog, "--listen=127.0.0.1:0"}, flags...)
		code := run(tb.Context(), network, args, stdout, tb.Output())
		stdout.Close()
		exitCode <- code
	}()
	tb.Cleanup(func() {
		if code := <-exitCode; code != 0 {
			tb.Errorf("exit code %d", code)
		}
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		tb.Fatal(err)
	}
	return strings.TrimSpace(strings.TrimPrefix(line, "listening on "))
}

// reply is a scripted response. Status 0 makes the catalog close the connection instead, and -1
// makes it hang.
type reply struct {
	status int
	body   string
}

var lost, late = reply{}, reply{status: -1}

func failure(status int) reply {
	return reply{status, fmt.Sprintf(`{"error":{"message":"m","type":"CatalogException","code":%d}}`, status)}
}

const token = "Bearer of-the-engine"

// scriptedCatalog answers mutations and reads with scripted replies in order, repeating the last.
// It requires the engine's token, serves under /api, and compresses its responses.
type scriptedCatalog struct {
	config           reply
	mutations, loads []reply

	mu         sync.Mutex
	keys, read []string // of each mutation; the URL of each load
}

func (c *scriptedCatalog) start(tb testing.TB) string { return serveInMemory(tb, c) }

func (c *scriptedCatalog) next(r *http.Request) reply {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case r.Header.Get("Authorization") != token:
		return failure(401)
	case r.URL.Path == "/api/v1/config":
		return c.config
	case r.Method == http.MethodGet:
		c.read = append(c.read, r.RequestURI)
		return c.loads[min(len(c.read), len(c.loads))-1]
	}
	c.keys = append(c.keys, r.Header.Get("Idempotency-Key"))
	return c.mutations[min(len(c.keys), len(c.mutations))-1]
}

func (c *scriptedCatalog) requests() (keys, read []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.keys), slices.Clone(c.read)
}

func (c *scriptedCatalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	switch next := c.next(r); {
	case next == lost:
		panic(http.ErrAbortHandler)
	case next == late:
		<-r.Context().Done()
	case next.status/100 == 3:
		http.Redirect(w, r, next.body, next.status)
	default:
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.WriteHeader(next.status)
		compressed := gzip.NewWriter(w)
		io.WriteString(compressed, next.body)
		compressed.Close()
	}
}

// engineSockets replaces http.DefaultTransport, whose idle connections httptest.Server.Close
// closes. That can fail a parallel request whose response has no body.
var engineSockets = &http.Transport{}

// send sends a request over pipes, as an engine would. header holds alternating names and values.
func send(tb testing.TB, method, url, body string, header ...string) (reply, http.Header) {
	tb.Helper()
	transport := &http.Transport{DialContext: pipenet.Dial}
	defer transport.CloseIdleConnections()
	return sendOn(tb, transport, method, url, body, header...)
}

func sendOn(tb testing.TB, transport *http.Transport, method, url, body string, header ...string) (reply, http.Header) {
	tb.Helper()
	r, err := http.NewRequestWithContext(tb.Context(), method, url, strings.NewReader(body))
	if err != nil {
		tb.Fatal(err)
	}
	r.Header.Set("Authorization", token)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	response, err := transport.RoundTrip(r)
	if err != nil {
		tb.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		tb.Fatal(err)
	}
	return reply{response.StatusCode, string(text)}, response.Header
}

const tablePath = "/v1/namespaces/n/tables/t"

var withoutKeys, withKeys = reply{200, `{}`}, reply{200, `{"idempotency-key-lifetime":"PT30M"}`}

// snapshot returns a snapshot whose sequence number is id/10.
func snapshot(id int, parent string) string {
	return fmt.Sprintf(`{"snapshot-id":%d,"parent-snapshot-id":%s,"sequence-number":%d}`, id, parent, id/10)
}

func appendCommit(id int, parent string) string {
	return fmt.Sprintf(`{"identifier":{"namespace":["a","b c"],"name":"t/+"},
		"requirements":[{"type":"assert-table-uuid","uuid":"u"},{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%s}],
		"updates":[{"action":"add-snapshot","snapshot":%s},{"action":"set-snapshot-ref","ref-name":"main","snapshot-id":%d}]}`,
		parent, snapshot(id, parent), id)
}

func table(snapshots ...string) reply {
	current := -1
	if len(snapshots) > 0 {
		fmt.Sscanf(snapshots[len(snapshots)-1], `{"snapshot-id":%d`, &current)
	}
	return reply{200, fmt.Sprintf(`{"metadata-location":"m.json","metadata":{"format-version":2,"table-uuid":"u","current-snapshot-id":%d,"snapshots":[%s]}}`,
		current, strings.Join(snapshots, ","))}
}

// The table before the second append, after it, and after a concurrent writer's append.
var (
	firstAppend, secondAppend = appendCommit(10, "null"), appendCommit(20, "10")
	twoTables                 = `{"table-changes":[` + secondAppend + "," + strings.Replace(secondAppend, "t/+", "other", 1) + "]}"

	before    = table(snapshot(10, "null"))
	applied   = table(snapshot(10, "null"), snapshot(20, "10"))
	overtaken = table(snapshot(10, "null"), snapshot(21, "10"))
)
