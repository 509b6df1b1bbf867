package files_test

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
)

func TestCustomerKeyInFIPSOnlyMode(t *testing.T) {
	t.Parallel()
	const mode = "fips140=only"
	if os.Getenv("GODEBUG") != mode { // it can only be set at startup
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG="+mode)
		if output, err := child.CombinedOutput(); err != nil {
			t.Errorf("with GODEBUG=%s: %v\n%s", mode, err, output)
		}
		return
	}

	err := files.CheckProperties(map[string]string{
		"s3.sse.type": "custom",
		"s3.sse.key":  strings.Repeat("A", 43) + "=",
		"s3.sse.md5":  "cLyPS3KoaSFGi/joRB3OUQ==",
	})
	if err != nil || !fips140.Enforced() {
		t.Errorf("CheckProperties() = %v, and enforcement is %t; want nil and true", err, fips140.Enforced())
	}
}
