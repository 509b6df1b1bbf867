package bunstore_test

import (
	"context"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
)

// The store reads the session's settings on first use. If it kept an incomplete result, it could
// never undo a handler's changes to them.
func TestInterruptedFirstUseOnMySQL(t *testing.T) {
	t.Parallel()
	const query = "@@transaction_read_only"
	_, dsn := databases[1].openMigrated(t)
	for name, interrupt := range map[string]func(*testkit.TCPProxy, context.CancelFunc){
		"the connection breaks": func(proxy *testkit.TCPProxy, _ context.CancelFunc) {
			proxy.LoseRequest(query)
		},
		"the request is canceled": func(proxy *testkit.TCPProxy, cancel context.CancelFunc) {
			sent := proxy.ForgetConnection(query)
			go func() {
				<-sent
				cancel()
			}()
		},
	} {
		t.Run(name, func(t *testing.T) {
			proxy, proxyDSN := testdb.MySQL(t).Proxy(t, dsn)
			s := applicationMySQL().open(t, proxyDSN)
			s.Base().SetMaxOpenConns(1)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			interrupt(proxy, cancel)
			s.Load(ctx, newClaim().Key)

			checkRoundTrip(t, s, execute("SET SESSION TRANSACTION READ ONLY"))
		})
	}
}
