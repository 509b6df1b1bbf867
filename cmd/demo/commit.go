package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/client/clienttest"
)

const tablesPath = "/v1/namespaces/demo/tables"

// demonstrateRetries sends requests with and without a key, dropping the first response to each.
func demonstrateRetries(ctx context.Context, out io.Writer, url string) error {
	if _, err := send(ctx, http.MethodPost, url+"/v1/namespaces", "", `{"namespace": ["demo"]}`); err != nil {
		return err
	}
	fmt.Fprintln(out, "\nCreate a table without an idempotency key, drop the response, and retry:")
	if err := sendTwice(ctx, out, url, tablesPath, "", newTable("without_key"), result{http.StatusConflict, false}); err != nil {
		return err
	}
	fmt.Fprintln(out, "The retry fails, even though the first attempt created the table.")

	fmt.Fprintln(out, "\nNow do the same with a key:")
	if err := sendTwice(ctx, out, url, tablesPath, newKey(), newTable("with_key"), result{http.StatusOK, true}); err != nil {
		return err
	}
	fmt.Fprintln(out, "The retry succeeds, because the server replays its stored response.")

	fmt.Fprintln(out, "\nCommit a snapshot with a key. Spark retries a broken connection only if the catalog supports keys:")
	if err := commitTwice(ctx, out, url, "with_key", newKey()); err != nil {
		return err
	}
	fmt.Fprintln(out, "\nRetry a commit without a key, as DuckDB does. A 409 would make DuckDB delete live files,")
	fmt.Fprintln(out, "so the server recognizes the snapshot and reports success:")
	return commitTwice(ctx, out, url, "without_key", "")
}

func newKey() string { return uuid.Must(uuid.NewV7()).String() }

func newTable(name string) string {
	return `{"name": "` + name + `", "schema": {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": true}]}}`
}

// result describes the response to a retry.
type result struct {
	status   int
	replayed bool // the server replayed a stored response
}

// sendTwice sends a request through a proxy that drops the first response, then retries it. It
// returns an error if the retry's result differs from want.
func sendTwice(ctx context.Context, out io.Writer, url, path, key, body string, want result) error {
	var attempts atomic.Int32
	proxy, err := clienttest.NewProxy(url, func(*http.Request) clienttest.Fault {
		if attempts.Add(1) == 1 {
			return clienttest.Fault{Kind: clienttest.DropResponse}
		}
		return clienttest.Fault{}
	})
	if err != nil {
		return err
	}
	defer proxy.Close()
	fmt.Fprintf(out, "  POST %s\n", path)
	if key != "" {
		fmt.Fprintf(out, "  Idempotency-Key: %s\n", key)
	}
	if first, err := send(ctx, http.MethodPost, proxy.URL+path, key, body); err == nil || first.status != 0 {
		return fmt.Errorf("the proxy did not drop the response: got status %d", first.status)
	}
	fmt.Fprintln(out, "  attempt 1: no response")
	retry, err := send(ctx, http.MethodPost, proxy.URL+path, key, body)
	fmt.Fprintf(out, "  attempt 2: %d", retry.status)
	if retry.replayed {
		fmt.Fprint(out, ", Idempotency-Replayed: true")
	}
	if err != nil {
		fmt.Fprintf(out, ", %v", err)
	}
	fmt.Fprintln(out)
	if got := (result{retry.status, retry.replayed}); got != want {
		return fmt.Errorf("the retry returned %+v, want %+v", got, want)
	}
	return nil
}

// commitTwice commits a table's first snapshot with sendTwice and checks that it was applied once.
func commitTwice(ctx context.Context, out io.Writer, url, name, key string) error {
	path := tablesPath + "/" + name
	table, err := send(ctx, http.MethodGet, url+path, "", "")
	if err != nil {
		return err
	}
	// The catalog never reads the manifest list, so the file doesn't need to exist.
	body := fmt.Sprintf(`{
		"requirements": [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": null}],
		"updates": [
			{"action": "add-snapshot", "snapshot": {"snapshot-id": 1, "sequence-number": 1, "timestamp-ms": %d,
				"schema-id": 0, "summary": {"operation": "append"}, "manifest-list": %q}},
			{"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": 1}
		]}`, time.Now().UnixMilli(), table.Metadata.Location+"/metadata/snap-1.avro")
	if err := sendTwice(ctx, out, url, path, key, body, result{http.StatusOK, key != ""}); err != nil {
		return err
	}
	if table, err = send(ctx, http.MethodGet, url+path, "", ""); err != nil {
		return err
	}
	if len(table.Metadata.Snapshots) != 1 {
		return fmt.Errorf("the table has %d snapshots, want 1", len(table.Metadata.Snapshots))
	}
	fmt.Fprintln(out, "The table has 1 snapshot, so the commit was applied exactly once.")
	return nil
}

// response holds the parts of a catalog response that the demo checks.
type response struct {
	status   int
	replayed bool

	Metadata struct {
		Location  string
		Snapshots []json.RawMessage
	}
	Error struct{ Type, Message string }
}

// send sends a request and decodes the response. An Iceberg error body is returned as an error.
func send(ctx context.Context, method, url, key, body string) (response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return response{}, err
	}
	request.Header.Set("Content-Type", "application/json")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	// Don't reuse connections, or net/http may retry the request on its own.
	request.Close = true
	got, err := http.DefaultClient.Do(request)
	if err != nil {
		return response{}, err
	}
	defer got.Body.Close()
	decoded := response{status: got.StatusCode, replayed: got.Header.Get("Idempotency-Replayed") == "true"}
	if err := json.NewDecoder(got.Body).Decode(&decoded); err != nil {
		return decoded, err
	}
	if decoded.Error.Type != "" {
		return decoded, fmt.Errorf("%s: %s", decoded.Error.Type, decoded.Error.Message)
	}
	return decoded, nil
}
