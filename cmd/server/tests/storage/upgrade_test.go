//go:build interop

package storage

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// If checking one data directory fails, a node still serves requests and checks the others. "server
// migrate" reports the failure in its exit code.
func testDirCheck(t *testing.T, l *lake) {
	s := l.start()
	for _, name := range []string{"broken", "small"} {
		s.create(name, fmt.Sprintf(`"properties":{"write.data.path":"%s/data/%s"}`, l.warehouse, name))
	}
	check(t, s.process.Stop(syscall.SIGTERM))
	listsBroken := func(r *http.Request) bool {
		if size := r.URL.Query().Get("max-keys"); size != "" && size != "1000" {
			t.Errorf("a listing uses pages of %s files, want 1000", size)
		}
		return strings.Contains(r.URL.Query().Get("prefix"), "/broken")
	}
	covers := func(name string) bool {
		return slices.ContainsFunc(s.must(200, "GET", tables+"/"+name, "", delegation).Credentials, func(c generated.StorageCredential) bool {
			return c.Prefix == l.warehouse+"/data/"+name+"/"
		})
	}
	l.proxy.SetFaultFor(listsBroken, faultproxy.StaySilent)
	s = l.start(vendingFlag)
	testkit.Wait(t, "the credentials for the small table", func() bool { return covers("small") })
	if covers("broken") {
		t.Error("credentials cover an unchecked directory")
	}
	check(t, s.process.Stop(syscall.SIGTERM))

	migrate := func(wantCode int, wantText, storageFlag string) {
		t.Helper()
		cmd := exec.Command(buildServer(t), "migrate", "--data-folder", l.dir, "--catalog.warehouse", l.warehouse, vendingFlag, storageFlag)
		cmd.Env = []string{"HOME=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true", "AWS_MAX_ATTEMPTS=1"}
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != wantCode || !strings.Contains(string(out), wantText) {
			t.Errorf("exit code %d, want %d with %q:\n%s", cmd.ProcessState.ExitCode(), wantCode, wantText, out)
		}
	}
	l.proxy.SetFaultFor(listsBroken, respond(503, "SlowDown"))
	migrate(1, "/data/broken", l.proxy.Flag())
	l.proxy.SetFaultFor(listsBroken, respond(403, "AccessDenied"))
	migrate(0, "the server cannot access storage", l.proxy.Flag())
	l.proxy.Restore()
	migrate(0, "the server cannot access storage", fmt.Sprintf("--catalog.io=s3.endpoint=%s,s3.region=%s", l.proxy.Endpoint, testminio.Region))
	migrate(0, "up to date", l.proxy.Flag())
	if s = l.start(vendingFlag); !covers("broken") {
		t.Error("credentials do not cover the checked directory")
	}
}
