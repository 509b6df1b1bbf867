// Package agreement tests that the starter server behaves like the catalog server. In particular,
// it must accept the same requests, even though the catalog server parses most bodies itself, as
// Apache's library does, while the starter's generated handlers validate them against the spec.
package agreement

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/servertest"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// stricter matches the variations that only the starter rejects.
var stricter = regexp.MustCompile(strings.Join([]string{
	// The server ignores or replaces these fields. An application's handler may read them, so the
	// starter requires them to be valid.
	`/(field-id|last-column-id|updates/0/snapshot-id) is (a string|1\.0)$`,
	`^/view-version/(schema|version)-id is (absent|null|a string|1\.0)$`,
	`^/identifier( is empty|/.* is (absent|null|a number))$`,
	// A Go map of strings cannot hold a null.
	`/(summary|properties)/.* is null$`,
	// Other clients could not read such a snapshot.
	`/operation is in upper case$`,
	// The request is valid, but the starter's handler doesn't create the missing parent.
	`^/namespace is repeated$`,
}, "|"))

func TestStarterAcceptsWhatServerAccepts(t *testing.T) {
	testkit.SkipIfShort(t, "sends every variation of each request to two servers")
	binary := testproc.Build(t, "../../../..", "./examples/catalog")
	starter, _ := testproc.Serve(t, exec.Command(binary, "-listen=127.0.0.1:0", "-folder", t.TempDir()))
	server := servertest.Start(t).URL
	for i, r := range requests {
		t.Run(r.name, func(t *testing.T) {
			var body any
			if err := json.Unmarshal([]byte(r.body), &body); err != nil {
				t.Fatal(err)
			}
			for j, v := range append([]variation{{"unchanged", body}}, variationsOf(body)...) {
				namespace := fmt.Sprintf("n%d_%d", i, j)
				if err := r.send(t, server, namespace, v.value); err != nil {
					if j == 0 {
						t.Fatalf("the server rejected the unchanged request: %v", err)
					}
					continue
				}
				err := r.send(t, starter, namespace, v.value)
				if wantsRefusal := stricter.MatchString(v.name); wantsRefusal != (err != nil) {
					t.Errorf("%s: the starter returned error %v, want rejection = %v", v.name, err, wantsRefusal)
				}
			}
		})
	}
}

// variation is a JSON value with one change.
type variation struct {
	name  string
	value any
}

// variationsOf applies each serializer quirk at each position in value, one at a time.
func variationsOf(value any) []variation {
	list := []variation{{" is null", nil}}
	switch value := value.(type) {
	case string:
		list = append(list, variation{" is in upper case", strings.ToUpper(value)}, variation{" is empty", ""}, variation{" is a number", 1})
	case float64, bool:
		list = append(list, variation{" is a string", fmt.Sprint(value)}, variation{" is -1", -1}, variation{" is 1.0", json.Number("1.0")})
	case []any:
		list = append(list, variation{" is empty", []any{}}, variation{" is repeated", slices.Repeat(value, 2)})
		for i, element := range value {
			for _, inner := range variationsOf(element) {
				changed := slices.Clone(value)
				changed[i] = inner.value
				list = append(list, variation{"/" + strconv.Itoa(i) + inner.name, changed})
			}
		}
	case map[string]any:
		list = append(list, variation{" is empty", map[string]any{}}, variation{" has an unknown member", with(value, "other", "x")})
		for _, name := range slices.Sorted(maps.Keys(value)) {
			without := maps.Clone(value)
			delete(without, name)
			list = append(list, variation{"/" + name + " is absent", without})
			for _, inner := range variationsOf(value[name]) {
				list = append(list, variation{"/" + name + inner.name, with(value, name, inner.value)})
			}
		}
	}
	return list
}

func with(object map[string]any, name string, value any) map[string]any {
	changed := maps.Clone(object)
	changed[name] = value
	return changed
}

// send creates a namespace and the objects that the request needs, then sends the request with the
// given body. It returns an error if the server rejects it.
func (r request) send(t *testing.T, server, namespace string, body any) error {
	t.Helper()
	var created struct {
		Metadata struct {
			Location  string
			TableUUID string `json:"table-uuid"`
			ViewUUID  string `json:"view-uuid"`
		}
	}
	post := func(path, text string) error {
		m := created.Metadata
		now := strconv.FormatInt(time.Now().UnixMilli(), 10)
		fill := strings.NewReplacer("$NS", namespace, "$LOCATION", m.Location, "$UUID", m.TableUUID+m.ViewUUID, timestamp, now).Replace
		response, err := http.Post(server+"/v1"+fill(path), "application/json", strings.NewReader(fill(text)))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		received, _ := io.ReadAll(response.Body)
		if response.StatusCode >= http.StatusBadRequest {
			return fmt.Errorf("%s", received)
		}
		json.Unmarshal(received, &created)
		return nil
	}
	for _, earlier := range append([]request{newNamespace}, r.after...) {
		if err := post(earlier.path, earlier.body); err != nil {
			t.Fatal(err)
		}
	}
	text, _ := json.Marshal(body)
	return post(r.path, string(text))
}
