//go:build compat

package compat

import (
	"os"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// The records of release 0.7 have no copy of the metadata, and its nodes must ignore the copy in newer records.
func TestRecordsWithMetadata(t *testing.T) {
	t.Parallel()
	baseline := releaseOf(t, "01f9ed2d")
	for _, mode := range []string{"transactional", "two-phase"} {
		t.Run(mode, func(t *testing.T) {
			warehouse := t.TempDir()
			flags := serverFlags(t, newDatabase(t, "postgres"), warehouse)
			if mode == "two-phase" {
				flags = append(flags, "--idempotency.sql.dsn", newDatabase(t, "postgres"))
			}
			oldNode := serve(t, baseline.binary("server"), flags...)
			newNode := serve(t, current.binary("server"), flags...)
			checkSameResponses(t, newNode, sendWithMetadata(t, oldNode, "old"))
			exchanges := sendWithMetadata(t, newNode, "new")
			checkSameResponses(t, oldNode, exchanges)

			withSecret := send(t, newNode, exchange{
				Request: "POST /v1/namespaces/new/tables", Key: uuid.Must(uuid.NewV7()).String(),
				Body: `{"name":"secret","properties":{"s3.secret-access-key":"s3cr3t"},` + schema + `}`,
			})
			checkSameResponses(t, oldNode, []exchange{withSecret})

			// The record lacks this property, and the old node cannot restore it. Its client must not commit the rest.
			staged := send(t, newNode, exchange{
				Request: "POST /v1/namespaces/new/tables", Key: uuid.Must(uuid.NewV7()).String(),
				Body: `{"name":"encrypted","stage-create":true,"properties":{"format-version":"3","encryption.key-id":"k"},` + schema + `}`,
			})
			if got := send(t, oldNode, staged); got.Status != 500 {
				t.Errorf("the old node replayed the staged table with %d %s, want 500", got.Status, got.Response)
			}
			checkSameResponses(t, newNode, []exchange{staged})

			check(t, os.RemoveAll(warehouse+"/new"))
			checkSameResponses(t, newNode, exchanges)
		})
	}
}

// sendWithMetadata extends sendMutations with the other requests that need metadata to replay.
func sendWithMetadata(t *testing.T, url, namespace string) []exchange {
	t.Helper()
	exchanges := sendMutations(t, url, namespace)
	post := func(path, body string) (metadataLocation string) {
		e := send(t, url, exchange{Request: "POST /v1/namespaces/" + namespace + path, Body: body, Key: uuid.Must(uuid.NewV7()).String()})
		if e.Status != 200 {
			t.Fatalf("%s returned %d %s, want 200", e.Request, e.Status, e.Response)
		}
		exchanges = append(exchanges, e)
		_, rest, _ := strings.Cut(string(e.Response), `"metadata-location":"`)
		metadataLocation, _, _ = strings.Cut(rest, `"`)
		return metadataLocation
	}
	post("/tables", `{"name":"staged","stage-create":true,`+schema+`}`)
	post("/tables/returns/plan", `{"case-sensitive":true}`)
	table := post("/tables/returns/unregister", "")
	post("/register", `{"name":"registered","metadata-location":"`+table+`"}`)
	view := post("/views/recent", `{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`)
	post("/register-view", `{"name":"copy","metadata-location":"`+view+`"}`)
	return exchanges
}
