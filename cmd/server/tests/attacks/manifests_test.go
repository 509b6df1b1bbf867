//go:build linux

package attacks

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro/ocf"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/metadatatest"
)

// TestManifests uses manifests with a wrong file count or oversized values. The server reads them
// when it plans a scan and when it purges the table.
func TestManifests(t *testing.T) {
	const list, manifest = "/metadata/list.avro", "/metadata/manifest.avro"
	for name, test := range map[string]struct {
		files   int32
		decimal int
	}{
		"2147483647 files": {math.MaxInt32, 16},
		"a long decimal":   {1, 40},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				memory: 50 << 20,
				cpu:    5 * time.Second,
				send: func(s *server) {
					location := s.createTable("t").tableDir(s)
					writeFile(s.t, location+list, string(metadatatest.ManifestList(s.t, location+manifest, test.files)))
					writeFile(s.t, location+manifest, string(metadatatest.Manifest(s.t, bytes.Repeat([]byte{1}, test.decimal))))
					s.addSnapshot(location + list)
					s.want(406, s.do("POST", "/v1/namespaces/ns/tables/t/plan", `{"snapshot-id":1}`))
					s.want(204, s.do("DELETE", "/v1/namespaces/ns/tables/t?purgeRequested=true", ""))
					s.waitForDeletions()
				},
			}.run(t)
		})
	}
}

// avroFile returns an Avro file that has the same record in each of its blocks.
func avroFile(t *testing.T, codec ocf.Codec, fields string, record []byte, blocks int) string {
	t.Helper()
	block, err := codec.Compress(record)
	if err != nil {
		t.Fatal(err)
	}
	withLength := func(text string) string { return string(binary.AppendVarint(nil, int64(len(text)))) + text }
	const sync, threeKeys, oneRecord = "0123456789abcdef", "\x06", "\x02"
	return "Obj\x01" + threeKeys + withLength("avro.codec") + withLength(codec.Name()) + withLength("format-version") + withLength("1") +
		withLength("avro.schema") + withLength(`{"type":"record","name":"manifest_file","fields":[`+fields+`]}`) + "\x00" + sync +
		strings.Repeat(oneRecord+withLength(string(block))+sync, blocks)
}

// TestCompressedManifestLists uses small files that take gigabytes to decode.
func TestCompressedManifestLists(t *testing.T) {
	const (
		// The first four fields are zero in each record.
		path = `{"name":"manifest_length","type":"long"},{"name":"partition_spec_id","type":"int"},` +
			`{"name":"added_snapshot_id","type":"long"},{"name":"added_files_count","type":["null","int"]},{"name":"manifest_path","type":"string"}`
		summaries = path + `,{"name":"partitions","type":["null",{"type":"array","items":` +
			`{"type":"record","name":"r508","fields":[{"name":"contains_null","type":"boolean"}]}}]}`
	)
	longPath := append(binary.AppendVarint(make([]byte, 4), 1<<20), make([]byte, 1<<20)...)
	items := func(n int) []byte {
		return append(binary.AppendVarint([]byte{0, 0, 0, 0, 0, 2}, int64(n)), make([]byte, n+1)...)
	}
	nullable := strings.Replace(summaries, `"long"`, `["long","null"]`, 1) // adds a zero to each record
	zstandard := ocf.MustZstdCodec(nil, nil)
	defer zstandard.Close()
	for name, test := range map[string]struct{ content, message string }{
		"long paths with deflate":     {avroFile(t, ocf.DeflateCodec(1), path, longPath, 600), "bytes when decoded"},
		"long paths with zstd":        {avroFile(t, zstandard, path, longPath, 6000), "bytes when decoded"},
		"many items in a record":      {avroFile(t, ocf.SnappyCodec(), summaries, items(30<<20), 1), "list items in a record"},
		"many items in small records": {avroFile(t, zstandard, summaries, items(100_000), 1000), "bytes when decoded"},
		"many converted items":        {avroFile(t, zstandard, nullable, append([]byte{0}, items(100_000)...), 1000), "bytes when decoded"},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				memory: 900 << 20, // the server collects garbage only near its soft limit
				cpu:    15 * time.Second,
				send: func(s *server) {
					list := s.createTable("t").tableDir(s) + "/metadata/list.avro"
					writeFile(s.t, list, test.content)
					s.addSnapshot(list)
					s.wantError(406, test.message, s.do("POST", "/v1/namespaces/ns/tables/t/plan", `{"snapshot-id":1}`))
					s.want(204, s.do("DELETE", "/v1/namespaces/ns/tables/t?purgeRequested=true", ""))
					s.waitForDeletions()
				},
			}.run(t)
		})
	}
}

// addSnapshot adds snapshot 1 to table t.
func (s *server) addSnapshot(manifestList string) {
	s.t.Helper()
	s.want(200, s.do("POST", "/v1/namespaces/ns/tables/t", fmt.Sprintf(`{"requirements":[],"updates":[{"action":"add-snapshot",`+
		`"snapshot":{"snapshot-id":1,"sequence-number":1,"timestamp-ms":9999999999999,"manifest-list":%q,`+
		`"summary":{"operation":"append"},"schema-id":0}}]}`, manifestList)))
}
