package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/internal/testkit"
)

// composeFile declares the keys that deploy/compose.yaml uses. Any other key is an error.
type composeFile struct {
	Name     string             `yaml:"name"`
	Server   yaml.Node          `yaml:"x-server"`
	Node     yaml.Node          `yaml:"x-node"`
	Services map[string]service `yaml:"services"`
	Volumes  map[string]any     `yaml:"volumes"`
}

type service struct {
	Image      string `yaml:"image"`
	PullPolicy string `yaml:"pull_policy"`
	Build      struct {
		Context    string            `yaml:"context"`
		Dockerfile string            `yaml:"dockerfile"`
		Args       map[string]string `yaml:"args"`
	} `yaml:"build"`
	Environment map[string]string `yaml:"environment"`
	Command     []string          `yaml:"command"`
	DependsOn   map[string]struct {
		Condition string `yaml:"condition"`
	} `yaml:"depends_on"`
	Volumes     []string `yaml:"volumes"`
	Ports       []string `yaml:"ports"`
	Restart     string   `yaml:"restart"`
	Healthcheck struct {
		Test     []string      `yaml:"test"`
		Interval time.Duration `yaml:"interval"`
		Timeout  time.Duration `yaml:"timeout"`
		Retries  int           `yaml:"retries"`
	} `yaml:"healthcheck"`
	StopGracePeriod time.Duration `yaml:"stop_grace_period"`
}

// runsServer reports whether the service uses the image of deploy/Dockerfile.
func (s service) runsServer() bool { return s.Image == "onceberg-server" }

func readComposeFile(t *testing.T) composeFile {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(readRepositoryFile(t, "deploy/compose.yaml")))
	decoder.KnownFields(true)
	var c composeFile
	if err := decoder.Decode(&c); err != nil {
		t.Fatal(err)
	}
	return c
}

// requiredVariable matches a variable that Compose requires to be set.
var requiredVariable = regexp.MustCompile(`\$\{[A-Z_]+:\?[^}]+\}`)

// optionalVariable matches a variable with its default.
var optionalVariable = regexp.MustCompile(`\$\{[A-Z_]+:-([^}]*)\}`)

// TestComposeFile checks that all services, volumes and files exist to which compose.yaml
// refers.
func TestComposeFile(t *testing.T) {
	t.Parallel()
	c := readComposeFile(t)
	nodes := 0
	for name, s := range c.Services {
		if s.Image == "" || strings.HasSuffix(s.Image, ":latest") {
			t.Errorf("%s: the image %q has no version", name, s.Image)
		}
		if builds := s.Build.Dockerfile != ""; builds != (name == "migrate") {
			t.Errorf("%s: only migrate must build the image", name)
		}
		if s.runsServer() && !strings.HasPrefix(s.Environment["ONCEBERG_CATALOG_WAREHOUSE"], "${ONCEBERG_CATALOG_WAREHOUSE:-") {
			t.Errorf("%s does not get the warehouse from the environment", name)
		}
		for on, how := range s.DependsOn {
			target, exists := c.Services[on]
			switch {
			case !exists:
				t.Errorf("%s depends on %s, which does not exist", name, on)
			case how.Condition == "service_healthy" && len(target.Healthcheck.Test) == 0,
				how.Condition == "service_completed_successfully" && target.Restart != "no",
				!slices.Contains([]string{"service_started", "service_healthy", "service_completed_successfully"}, how.Condition):
				t.Errorf("%s waits forever for %s of %s", name, how.Condition, on)
			}
		}
		for _, volume := range s.Volumes {
			source, _, _ := strings.Cut(volume, ":")
			_, named := c.Volumes[source]
			if _, err := os.Stat(filepath.Join("../../deploy", source)); named == (err == nil) {
				t.Errorf("%s mounts %s, which must be either a volume or a file", name, source)
			}
		}
		for variable, value := range s.Environment {
			if strings.Contains(variable, "PASSWORD") && requiredVariable.FindString(value) != value {
				t.Errorf("%s: %s must come from the environment", name, variable)
			}
		}
		if s.runsServer() && slices.Equal(s.Command, []string{"serve"}) {
			nodes++
		}
	}
	if !slices.Contains(c.Services["database"].Healthcheck.Test, "--host=127.0.0.1") {
		t.Error("the health check of the database does not use TCP")
	}
	if nodes != 3 {
		t.Errorf("the Compose file has %d nodes, want 3", nodes)
	}
}

// TestComposeSettings loads the settings of the image and of compose.yaml as the server does.
// The nodes must share a database, and must have enough time to stop.
func TestComposeSettings(t *testing.T) {
	image := readDockerfile(t)
	for name, s := range readComposeFile(t).Services {
		if !s.runsServer() {
			continue
		}
		t.Run(name, func(t *testing.T) {
			environ := slices.Clone(image["ENV"])
			for variable, value := range s.Environment {
				value = optionalVariable.ReplaceAllString(value, "$1")
				environ = append(environ, variable+"="+requiredVariable.ReplaceAllString(value, "p4ssw0rd"))
			}
			for _, setting := range environ {
				variable, value, _ := strings.Cut(setting, "=")
				t.Setenv(variable, value)
			}
			var out, problems bytes.Buffer
			if code := runCommandLine(t.Context(), []string{"config"}, strings.NewReader(""), &out, &problems); code != exitOK {
				t.Fatalf("server config: exit code %d, want 0\n%s", code, &problems)
			}
			if text := out.String(); strings.Contains(text, "p4ssw0rd") || !strings.Contains(text, "postgres://onceberg@database:5432/onceberg") {
				t.Errorf("want the DSN without the password; server config printed:\n%s", text)
			}
			got, err := settings.Load(settings.Sources{Environ: environ})
			if err != nil {
				t.Fatal(err)
			}
			if !got.SharesDatabase() || got.Listen != "0.0.0.0:8181" || got.Catalog.SQL.Password != "p4ssw0rd" {
				t.Errorf("settings = %+v, want a shared database, listen address 0.0.0.0:8181 and the password", got)
			}
			if dir := image["VOLUME"][0]; got.DataFolder != dir || !strings.HasPrefix(got.Catalog.Warehouse, "file:"+dir) {
				t.Errorf("data in %s, tables in %s, but the volume is %s", got.DataFolder, got.Catalog.Warehouse, dir)
			}
			if slices.Equal(s.Command, []string{"serve"}) && s.StopGracePeriod <= got.ShutdownTimeout {
				t.Errorf("Compose kills the server after %v, but it may take %v to stop", s.StopGracePeriod, got.ShutdownTimeout)
			}
			checkProxy(t, name, s, got)
		})
	}
}

var (
	backendServer = regexp.MustCompile(`(?m)^    server (\S+) (\S+)$`)
	serverTimeout = regexp.MustCompile(`(?m)^    timeout server (\S+)$`)
)

// checkProxy checks that haproxy.cfg lists the node and that its timeouts suit the node's settings.
func checkProxy(t *testing.T, name string, s service, got *settings.Settings) {
	t.Helper()
	text := readRepositoryFile(t, "deploy/haproxy.cfg")
	_, port, _ := strings.Cut(got.Listen, ":")
	known := false
	for _, server := range backendServer.FindAllStringSubmatch(text, -1) {
		known = known || server[1] == name && server[2] == name+":"+port
	}
	if serves := slices.Equal(s.Command, []string{"serve"}); known != serves {
		t.Errorf("%s: is a node = %v, but listed in haproxy.cfg = %v", name, serves, known)
	}
	match := serverTimeout.FindStringSubmatch(text)
	if timeout, err := time.ParseDuration(match[1]); err != nil || timeout <= got.Idempotency.ExecutionTimeout {
		t.Errorf("the proxy's timeout is %v (%v), shorter than the execution timeout %v", timeout, err, got.Idempotency.ExecutionTimeout)
	}
	var seconds, failures int
	_, check, _ := strings.Cut(text, "check inter ")
	if _, err := fmt.Sscanf(check, "%ds fall %d", &seconds, &failures); err != nil || time.Duration(seconds*failures)*time.Second >= settings.DefaultShutdownDelay {
		t.Errorf("the proxy takes %d seconds to notice a stopping node (error %v), want less than the shutdown delay", seconds*failures, err)
	}
	if !regexp.MustCompile(`(?m)^    retry-on conn-failure$`).MatchString(text) {
		t.Error("the proxy may retry mutations")
	}
}

// readDockerfile returns the arguments of each instruction in deploy/Dockerfile, in order.
func readDockerfile(t *testing.T) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	for line := range strings.SplitSeq(readRepositoryFile(t, "deploy/Dockerfile"), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, arguments, _ := strings.Cut(line, " ")
		if strings.HasSuffix(line, "\\") || arguments == "" || !slices.Contains([]string{
			"FROM", "WORKDIR", "COPY", "ARG", "RUN", "USER", "ENV", "VOLUME", "EXPOSE", "ENTRYPOINT",
		}, name) {
			t.Fatalf("the test does not understand %q", line)
		}
		all[name] = append(all[name], arguments)
	}
	return all
}

// TestImage checks the Dockerfile: it copies existing files, and the user owns the data directory.
func TestImage(t *testing.T) {
	t.Parallel()
	image := readDockerfile(t)
	ignored := strings.Fields(readRepositoryFile(t, "deploy/Dockerfile.dockerignore"))
	for _, arguments := range image["COPY"] {
		words := strings.Fields(arguments)
		if strings.HasPrefix(words[0], "--from=build") {
			continue // TestImageIsBuilt builds it
		}
		for _, source := range words[:len(words)-1] {
			if _, err := os.Stat(filepath.Join("../..", source)); err != nil || slices.Contains(ignored, source) {
				t.Errorf("COPY source %s is missing or ignored: %v", source, err)
			}
		}
	}
	deps, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{if .Module}}{{if .Module.Main}}{{.Dir}}{{end}}{{end}}", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	root, _ := filepath.Abs("../..")
	for dir := range strings.FieldsSeq(string(deps)) {
		relative, _ := filepath.Rel(root, dir)
		if top, _, _ := strings.Cut(relative, string(filepath.Separator)); slices.Contains(ignored, top) {
			t.Errorf("the build lacks %s", relative)
		}
	}
	if user := image["USER"][0]; strings.HasPrefix(user, "0") || !slices.ContainsFunc(image["COPY"], func(c string) bool {
		return strings.Contains(c, "--chown="+user) && strings.HasSuffix(c, " "+image["VOLUME"][0])
	}) {
		t.Errorf("the user %s must own %s and must not be root", user, image["VOLUME"])
	}
}

// TestImageIsBuilt runs the build commands of the Dockerfile and starts the server without a C
// library.
func TestImageIsBuilt(t *testing.T) {
	t.Parallel()
	testkit.SkipIfShort(t, "recompiles the server with the Dockerfile's settings")
	testkit.Need(t, "sh")
	dir := t.TempDir()
	for _, line := range readDockerfile(t)["RUN"] {
		if !strings.Contains(line, "/out/") {
			continue
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(line, "/out/", dir+"/"))
		cmd.Dir = "../.."
		cmd.Env = append(os.Environ(), "VERSION=v1.2.3-built")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("run %s: %v\n%s", line, err, out)
		}
	}
	version, err := exec.CommandContext(t.Context(), filepath.Join(dir, "server"), "version").Output()
	if err != nil || !strings.HasPrefix(string(version), "onceberg server v1.2.3-built ") {
		t.Errorf("version = %q, %v, want v1.2.3-built", version, err)
	}
	licenses, err := os.ReadFile(filepath.Join(dir, "LICENSES.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for _, module := range []string{"cloud.google.com/go/storage", "github.com/Azure/azure-sdk-for-go/sdk/azcore"} {
		if !strings.Contains(string(licenses), "===== "+module+" v") {
			t.Errorf("the image's licenses omit %s, which its build tags add", module)
		}
	}
	migrate := exec.CommandContext(t.Context(), filepath.Join(dir, "server"), "migrate", "--data-folder", filepath.Join(dir, "data"))
	migrate.Env = []string{}
	if out, err := migrate.CombinedOutput(); err != nil || !strings.Contains(string(out), "up to date") {
		t.Errorf("migrate: got error %v, want \"up to date\"; output:\n%s", err, out)
	}
}
