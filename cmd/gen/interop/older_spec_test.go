//go:build interop

package interop_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// specLayout is a way to lay out the paths of Iceberg's spec.
type specLayout struct {
	edits        []string // pairs of a regular expression and its replacement
	mount        string   // the path from the spec's "servers"
	base, prefix string   // the client's settings
	renamesID    bool     // the overlay needs the manual's second action
}

var specLayouts = map[string]specLayout{
	"standard":      {},
	"base path":     {edits: []string{`  /v1/`, "  /apis/iceberg/v1/"}, base: "/apis/iceberg", prefix: "main"},
	"v1 in servers": {edits: []string{`  /v1/`, "  /"}, mount: "/v1", prefix: "main"},
	"no prefix":     {edits: []string{`/\{prefix\}`, "", `- \$ref: .#/components/parameters/prefix.`, "- {name: unused, in: query, schema: {type: string}}"}},
	"long prefix":   {edits: []string{`/\{prefix\}`, "/catalogs/{catalog}", `name: prefix\n`, "name: catalog\n"}, prefix: "catalogs/main"},
	"parameter names": {
		edits:  []string{`\{(prefix|namespace|table|view)\}`, "{${1}Name}", `name: (prefix|namespace|table|view)\n`, "name: ${1}Name\n"},
		prefix: "main",
	},
	"operation ID": {
		edits:     []string{`  /v1/`, "  /iceberg/v1/", `operationId: getConfig`, "operationId: icebergConfig"},
		base:      "/iceberg",
		renamesID: true,
	},
}

// TestOlderSpecAdvertisesKeys applies the manual's overlay to specs that predate idempotency keys,
// and uses the resulting servers with PyIceberg.
func TestOlderSpecAdvertisesKeys(t *testing.T) {
	python, err := interop.PreparePython("python/requirements.txt")
	if err != nil {
		t.Fatal(err)
	}
	section := manual.Section(t, manual.Read(t, interop.Root, "docs/generator/README.md"), "Advertise keys with an older spec")
	blocks := manual.CodeBlock.FindAllStringSubmatch(section, -1)
	if len(blocks) < 2 {
		t.Fatal("the manual lacks the overlay or its second action")
	}
	spec := specWithoutKeys(t)

	t.Run("no overlay", func(t *testing.T) {
		checkLifetime(t, serveOlderSpec(t, spec, "", ""), "")
	})
	for name, layout := range specLayouts {
		t.Run(name, func(t *testing.T) {
			overlay := blocks[0][2]
			if layout.renamesID {
				overlay += blocks[1][2]
			}
			url := serveOlderSpec(t, editSpec(t, spec, layout.edits...), overlay, layout.mount)
			checkLifetime(t, url+layout.base, "PT30M")
			checkLifetime(t, url+"/hidden"+layout.base, "")
			checkReplay(t, url+layout.base+path.Join("/v1", layout.prefix, "namespaces"))
			testproc.Output(t, interop.Command(t.Context(), "testdata/olderspec", python, "client.py", url+layout.base, layout.prefix))
		})
	}
}

// specWithoutKeys returns Iceberg 1.6.1's spec if the public specs are available. Otherwise it
// removes keys from this project's spec, which leaves "endpoints" declared as in Iceberg 1.10.
func specWithoutKeys(t *testing.T) string {
	t.Helper()
	if os.Getenv("ONCEBERG_SPEC_DIR") != "" {
		return string(upstream.Spec(t, "iceberg-1.6.1.yaml"))
	}
	spec := manual.Read(t, interop.Root, "spec/rest-catalog-open-api.yaml")
	return editSpec(t, spec, `name: Idempotency-Key`, "name: Unused", `idempotency-key-lifetime:`, "unused:")
}

func editSpec(t *testing.T, spec string, edits ...string) string {
	t.Helper()
	for i := 0; i < len(edits); i += 2 {
		pattern := regexp.MustCompile(edits[i])
		if !pattern.MatchString(spec) {
			t.Fatalf("the spec doesn't match %s", pattern)
		}
		spec = pattern.ReplaceAllString(spec, edits[i+1])
	}
	return spec
}

// serveOlderSpec generates and starts a server, and returns its URL. The overlay may be empty.
func serveOlderSpec(t *testing.T, spec, overlay, mount string) string {
	t.Helper()
	project := testproc.StableDir(t)
	c := generator.DefaultConfig()
	c.Spec = "openapi.yaml"
	c.Out = filepath.Join(project, "catalog")
	c.Package = "catalog"
	c.Router = "http"
	c.Also = []string{"createNamespace", "dropNamespace", "dropTable", "dropView"}
	c.Only = append([]string{"getConfig", "listNamespaces", "loadNamespaceMetadata", "listTables", "tableExists", "listViews"}, c.Also...)
	if overlay != "" {
		c.Overlays = []string{filepath.Join(project, "advertise-keys.yaml")}
		if err := os.WriteFile(c.Overlays[0], []byte(overlay), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a, files, err := generator.Settings{Config: c}.Render([]byte(spec))
	if err == nil {
		err = a.Write(files)
	}
	if err != nil {
		t.Fatal(err)
	}
	runShell(t, project, `cp "$1/go.mod" "$1/go.sum" "$1/cmd/gen/interop/testdata/olderspec/main.go" .
		go mod edit -module example.com/olderspec -require "$2@v0.0.0" -replace "$2=$1"`, interop.Root, "github.com/onceberg/onceberg")
	url, _ := testproc.Serve(t, interop.ServerCommand(t, testproc.Build(t, project, "."), mount))
	return url
}

func checkLifetime(t *testing.T, uri, want string) {
	t.Helper()
	response, err := http.Get(uri + "/v1/config")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var config struct {
		Lifetime string `json:"idempotency-key-lifetime"`
	}
	err = json.NewDecoder(response.Body).Decode(&config)
	if err != nil || response.StatusCode != http.StatusOK || config.Lifetime != want {
		t.Errorf("%s: got status %d, lifetime %q and error %v, want lifetime %q", uri, response.StatusCode, config.Lifetime, err, want)
	}
}

// checkReplay creates a namespace twice with one key, because PyIceberg sends no keys.
func checkReplay(t *testing.T, url string) {
	t.Helper()
	key := uuid.Must(uuid.NewV7()).String()
	for _, want := range []string{"", "true"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(`{"namespace":["sales"]}`))
		if err != nil {
			t.Fatal(err)
		}
		request.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if got := response.Header.Get("Idempotency-Replayed"); response.StatusCode != http.StatusOK || got != want {
			t.Errorf("got status %d and Idempotency-Replayed %q, want 200 and %q", response.StatusCode, got, want)
		}
	}
}
