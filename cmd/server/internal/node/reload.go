package node

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/onceberg/onceberg/cmd/server/internal/reload"
)

// startReloading reloads files when they change or on SIGHUP, until stop is called.
func (n *Node) startReloading(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { n.auth.Watch(ctx) })
	if n.certificate != nil {
		running.Go(func() { reload.Watch(ctx, n.log, n.certificate.source) })
	}
	hangUps := make(chan os.Signal, 1)
	signal.Notify(hangUps, syscall.SIGHUP)
	running.Go(func() {
		for range hangUps {
			n.reload()
		}
	})
	return func() {
		signal.Stop(hangUps)
		close(hangUps)
		cancel()
		running.Wait()
	}
}

// reload rereads the auth files and the TLS certificate.
func (n *Node) reload() {
	if err := errors.Join(n.auth.Reload(), n.certificate.reload()); err != nil {
		n.log.Error("some files could not be reloaded; their previous content stays in effect", slog.Any("error", err))
		return
	}
	n.log.Info("reloaded the files")
}
