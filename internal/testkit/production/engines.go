//go:build interop

package production

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/keycloak"
)

// pause separates an engine's steps, so that the engines don't saturate every CPU.
const pause = 300 * time.Millisecond

var clients = []interop.Client{interop.PyIcebergClient, interop.DuckDBClient, interop.JavaClient, interop.ClickHouseClient}

// operator is the account that sets up the catalog. It never refreshes a token.
var operator = keycloak.Client{ID: "operator", Secret: "operator-secret", TokenLifetime: time.Hour}

func accountOf(client interop.Client) keycloak.Client {
	id := strings.ToLower(string(client))
	return keycloak.Client{ID: id, Secret: id + "-secret", TokenLifetime: tokenLifetime}
}

// StartKeycloak starts an identity provider with an account for each engine. Runs can share it.
func StartKeycloak(t *testing.T) *keycloak.Server {
	accounts := []keycloak.Client{operator}
	for _, client := range clients {
		accounts = append(accounts, accountOf(client))
	}
	return keycloak.Start(t, accounts...)
}

// engine is a client with its own proxy and namespace. It is not safe for concurrent use.
type engine struct {
	session    *interop.Session
	balancer   *balancer
	namespace  string
	orders     *table
	statements int
}

func (d *day) startEngine(client interop.Client, storage string) *engine {
	account := accountOf(client)
	e := &engine{namespace: account.ID, balancer: &balancer{nodes: d.nodes}, orders: &table{name: account.ID + ".orders"}}
	catalog := testkit.Intercept(d.t, "", e.balancer.handle)
	proxy, _ := d.serve(e.namespace+"-proxy", interop.ServerCommand(d.t, d.Proxy, "--catalog", catalog, "--listen", "127.0.0.1:0"))
	settings := interop.SessionSettings{
		CatalogURL: proxy,
		StorageURL: storage,
		Login:      client.DocumentedLogin(d.t, account.ID, account.Secret, d.Keycloak.TokenURL()),
		IsVended:   d.VendsCredentials,
	}
	if client == interop.DuckDBClient {
		settings.Requirements = interop.OldDuckDB.Requirements // it deletes its files after any error
	}
	e.session = client.StartSession(d.t, settings)
	d.saveAtEnd(e.namespace+".log", e.session.Log)
	d.saveAtEnd(e.namespace+"-requests.log", &e.balancer.log)
	return e
}

func (d *day) engine(client interop.Client) *engine { return d.engines[slices.Index(clients, client)] }

// runRound runs every kind of statement, starting with a read.
func (e *engine) runRound(ctx context.Context, shared *history) error {
	staging := &table{name: e.namespace + ".staging"}
	steps := []func() error{
		func() error { return e.checkRows(e.orders) },
		func() error { return e.run(e.orders.planInsert()...) },
		func() error { return e.run("create", staging.name) },
		func() error { return e.run(staging.planInsert()...) },
		func() error { return e.run("add_column", staging.name, "note") },
		func() error { return e.rename(staging, e.namespace+".report") },
		func() error { return e.checkRows(staging) },
		func() error { return e.run("drop", staging.name) },
		func() error { return e.expect([]string{"orders"}, "tables", e.namespace) },
		func() error { return shared.use(e) },
		func() error { return e.run(e.orders.planDelete()...) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pause):
		}
	}
	return nil
}

func (e *engine) rename(t *table, to string) error {
	if e.session.Client == interop.ClickHouseClient {
		return nil // ClickHouse can't rename tables in any REST catalog
	}
	from := t.name
	t.name = to
	return e.run("rename", from, to)
}

func (e *engine) checkRows(t *table) error { return e.expect(t.ids, "select", t.name) }

// run runs a statement that returns no values.
func (e *engine) run(words ...string) error { return e.expect(nil, words...) }

// expect runs a statement and checks that it returns want.
func (e *engine) expect(want []string, words ...string) error {
	e.statements++
	statement := strings.Join(words, " ")
	got, err := e.session.Run(statement)
	if err != nil {
		return err
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("%s: %s: got %v, want %v", e.session.Client, statement, got, want)
	}
	return nil
}
