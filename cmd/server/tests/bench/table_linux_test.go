package bench

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
)

var client = &http.Client{Transport: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 128}, Timeout: 5 * time.Minute}

// send sends a request, retrying after each 503, and returns the number of retries. It doesn't
// decode the response.
func (s server) send(b *testing.B, method, url, body, coding string) (rejections int) {
	key := ""
	if body != "" && s.keys {
		key = uuid.Must(uuid.NewV7()).String()
	}
	return s.sendWithKey(b, method, url, body, coding, key)
}

// sendWithKey is like send, with the caller's key. An empty key omits the header.
func (s server) sendWithKey(b *testing.B, method, url, body, coding, key string) (rejections int) {
	header := http.Header{"Content-Type": {"application/json"}, "Accept-Encoding": {coding}}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	for ; ; rejections++ {
		request, _ := http.NewRequestWithContext(b.Context(), method, url, strings.NewReader(body))
		request.Header = header
		response, err := client.Do(request)
		if err != nil {
			b.Error(err)
			return rejections
		}
		start, _ := io.ReadAll(io.LimitReader(response.Body, 500))
		_, err = io.Copy(io.Discard, response.Body)
		response.Body.Close()
		if response.StatusCode == 503 && response.Header.Get("Retry-After") != "" && rejections < 100 {
			<-time.After(time.Second)
			continue
		}
		if err != nil || response.StatusCode >= 300 {
			b.Errorf("%s %s returned %s, %v, want success: %s", method, url, response.Status, err, start)
		}
		return rejections
	}
}

const plain = "identity"

// table is a table written by a streaming job.
type table struct {
	server    server
	url       string
	location  string
	metadata  []byte // as registered
	snapshots int    // ever added
	expired   int
}

var manifestListID = regexp.MustCompile(`[0-9a-f-]{36}\.avro`)

// engineSummary contains the fields that Spark adds to every snapshot summary.
const engineSummary = `"operation":"append","spark.app.id":"application_1700000000000_0001","engine-name":"spark",` +
	`"engine-version":"4.0.1","iceberg-version":"Apache Iceberg 1.11.0"`

// register creates a table with a number of snapshots, in a new namespace.
func (s server) register(b *testing.B, snapshots int) *table {
	name := rand.Text()
	location := s.storage.location + "/" + name
	metadata := bytes.ReplaceAll(metadatatest.WithSnapshots(location, 10, snapshots), []byte(`"operation":"append"`), []byte(engineSummary))
	// Identical file names would compress better than a real table's.
	metadata = manifestListID.ReplaceAllFunc(metadata, func([]byte) []byte { return []byte(uuid.NewString() + ".avro") })
	check(b, s.storage.write(b.Context(), location+".metadata.json", metadata))
	namespace := s.url + "/v1/namespaces/" + name
	s.send(b, "POST", s.url+"/v1/namespaces", `{"namespace":["`+name+`"]}`, plain)
	s.send(b, "POST", namespace+"/register", `{"name":"t","metadata-location":"`+location+`.metadata.json"}`, plain)
	return &table{server: s, url: namespace + "/tables/t", location: location, metadata: metadata, snapshots: snapshots}
}

// appendSnapshot sends the commit of an append, whose snapshot is as large as the registered ones.
// Each extra update must start with a comma.
func (t *table) appendSnapshot(b *testing.B, coding string, extraUpdates ...string) (rejections int) {
	t.snapshots++
	return t.server.send(b, "POST", t.url, fmt.Sprintf(`{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":%[1]d}],
		"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":%[2]d,"parent-snapshot-id":%[1]d,"sequence-number":%[3]d,
		"timestamp-ms":%[4]d,"manifest-list":"%[7]s/metadata/snap-%[2]d-1-%[8]s.avro","schema-id":0,"summary":{%[5]s,
		"added-data-files":"1","added-records":"1000","added-files-size":"123456","changed-partition-count":"1",
		"total-records":"%[3]d000","total-files-size":"1234567890","total-data-files":"%[3]d","total-delete-files":"0",
		"total-position-deletes":"0","total-equality-deletes":"0"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":%[2]d}%[6]s]}`,
		metadatatest.SnapshotID(t.snapshots-1), metadatatest.SnapshotID(t.snapshots), t.snapshots, time.Now().UnixMilli(),
		engineSummary, strings.Join(extraUpdates, ""), t.location, uuid.New()), coding)
}
