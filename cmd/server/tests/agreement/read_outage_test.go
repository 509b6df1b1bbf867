package agreement

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

func TestReadsGet503DuringDatabaseOutage(t *testing.T) {
	const orders = salesTables + "/orders"
	reads := []string{
		"GET " + orders, "HEAD " + orders, "GET " + salesTables,
		"GET /v1/namespaces", "GET /v1/namespaces/sales", "HEAD /v1/namespaces/sales",
		"GET /v1/namespaces/sales/views", "GET /v1/namespaces/sales/views/v", "HEAD /v1/namespaces/sales/views/v",
	}
	for name, start := range binaries() {
		t.Run(name, func(t *testing.T) {
			database := testdb.NewPostgres(t)
			d := start(t, database.Database(t))
			d.createTable(t, "orders")
			for outage, begin := range map[string]func(testing.TB){"shutdown": database.Stop, "crash": database.Kill} {
				begin(t)
				for _, read := range reads {
					if status, retryAfter := d.read(t, read); status != 503 || retryAfter == "" {
						t.Errorf("%s after a %s returned %d with Retry-After %q, want 503 with Retry-After", read, outage, status, retryAfter)
					}
				}
				database.Start(t)
				testkit.Wait(t, "a successful load", func() bool {
					status, _ := d.read(t, "GET "+orders)
					return status == 200
				})
			}
		})
	}
}

func (d deployed) read(t *testing.T, request string) (status int, retryAfter string) {
	method, path, _ := strings.Cut(request, " ")
	r, _ := http.NewRequestWithContext(t.Context(), method, d.url+path, nil)
	r.Header.Set("Authorization", "Bearer "+jobToken)
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode, response.Header.Get("Retry-After")
}
