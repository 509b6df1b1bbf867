// Command etcd serves a catalog that only creates namespaces, and keeps both them and its
// idempotency records in etcd. See docs/library/own-store.md.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/labstack/echo/v4"
	etcd "go.etcd.io/etcd/client/v3"

	"github.com/onceberg/onceberg/examples/etcd/etcdstore"
	catalog "github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/purge"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8181", "address to listen on")
	endpoint := flag.String("etcd", "127.0.0.1:2379", "address of etcd")
	flag.Parse()
	client, err := etcd.NewFromURL(*endpoint)
	if err == nil {
		err = serve(*listen, etcdstore.New(client, "/catalog/", time.Now))
	}
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func serve(address string, records *etcdstore.Store) error {
	guard, err := runtime.NewGuard(records, runtime.Config{
		Mode:             runtime.ModeTransactional,
		MaxStoredBody:    etcdstore.MaxPayload,
		MaxRequestBody:   64 << 10,         // so that the handler's write fits too
		ExecutionTimeout: 20 * time.Second, // so that a crashed node holds a key only for the lease
	})
	if err != nil {
		return err
	}
	purger, err := purge.New(records, 10*time.Minute, purge.Options{})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go purger.Run(ctx)

	e := echo.New()
	e.HideBanner = true
	catalog.Register(e, catalog.API{CreateNamespace: server{records}.createNamespace}, guard)
	return e.Start(address)
}

type server struct{ db *etcdstore.Store }

// createNamespace's write commits together with its response.
func (s server) createNamespace(ctx context.Context, in catalog.CreateNamespaceInput) (*catalog.CreateNamespaceResponse, error) {
	if len(in.Body.Namespace) == 0 {
		return nil, runtime.Errorf(http.StatusBadRequest, "", "Namespace must not be empty")
	}
	key := fmt.Sprintf("namespaces/%q", in.Body.Namespace)
	existing, err := s.db.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	if existing != nil {
		return nil, runtime.Errorf(http.StatusConflict, "AlreadyExistsException", "Namespace already exists")
	}
	response := &catalog.CreateNamespaceResponse{Namespace: in.Body.Namespace, Properties: in.Body.Properties}
	value, _ := json.Marshal(response) // strings can't fail
	if err := s.db.Put(ctx, key, value); err != nil {
		return nil, err
	}
	return response, nil
}
