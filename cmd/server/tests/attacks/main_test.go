//go:build linux

package attacks

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(testproc.Main(m)) }

var buildServer = testproc.Program("server")
