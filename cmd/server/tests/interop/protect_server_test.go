//go:build interop

package interop_test

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

// plainServer is an Echo server whose handlers know nothing about keys, behind a fault proxy.
type plainServer struct {
	plaincatalog.Catalog
	t           *testing.T
	name        string // of the fault
	isProtected bool

	fault   plainFault
	dir     string
	node    atomic.Pointer[echo.Echo]
	matches atomic.Int32 // the requests that fault.selects has matched
	isArmed atomic.Bool  // the next mutation gets the fault
}

// start returns the URL for clients. The server runs until the test ends.
func (s *plainServer) start(minio testminio.Endpoint, bucket string) (string, error) {
	if s.fault = plainFaults[s.name]; s.fault.selects == nil {
		return "", errors.New("unknown fault")
	}
	s.dir = s.t.TempDir()
	config := map[string]string{}
	s.NewLocation, s.TableConfig = s.newTableDir, func() map[string]string { return config }
	if s.fault.needsCredentials {
		config = minio.Properties()
		config["client.region"], config["s3.path-style-access"] = testminio.Region, "true"
		s.NewLocation = func() string { return bucket + "/" + rand.Text() }
	}
	if s.fault.plansScans {
		config["scan-planning-mode"] = "server"
	}
	if err := s.startNode(s.recordsFile()); err != nil {
		return "", err
	}
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.node.Load().ServeHTTP(w, r) }))
	s.t.Cleanup(balancer.Close)
	proxy, err := clienttest.NewProxy(balancer.URL, s.chooseFault)
	if err != nil {
		return "", err
	}
	s.t.Cleanup(func() {
		proxy.Close()
		s.checkAfterFault()
	})
	return proxy.URL, nil
}

func (s *plainServer) recordsFile() string { return filepath.Join(s.dir, "keys.db") }

// newTableDir also creates the subdirectories, because DuckDB doesn't.
func (s *plainServer) newTableDir() string {
	dir := filepath.Join(s.dir, rand.Text())
	s.report(errors.Join(os.MkdirAll(dir+"/data", 0o700), os.MkdirAll(dir+"/metadata", 0o700)))
	return "file://" + dir
}

func (s *plainServer) report(err error) {
	if err != nil {
		s.t.Errorf("server %s failed: %v", s.name, err)
	}
}

// startNode starts a node and directs all later requests to it.
func (s *plainServer) startNode(recordsFile string) error {
	if !s.isProtected {
		s.node.Store(s.newEcho(nil))
		return nil
	}
	guard, closeGuard, err := sqlguard.Open(s.t.Context(), "sqlite:"+recordsFile, runtime.Config{})
	if err != nil {
		return err
	}
	s.t.Cleanup(func() { _ = closeGuard() }) // a crashed node may leave work unfinished
	s.node.Store(s.newEcho(guard))
	return nil
}

// newEcho uses the manual's lines for an authenticated group. With a nil guard, they do nothing.
func (s *plainServer) newEcho(guard *runtime.Guard) *echo.Echo {
	e := echo.New()
	e.Use(middleware.Recover(), middleware.ContextTimeout(time.Second))
	e.POST("/v1/oauth/tokens", func(c echo.Context) error {
		return c.JSON(http.StatusOK, plaincatalog.Object{"access_token": s.NewToken(), "token_type": "bearer", "expires_in": 3600})
	})
	group := e.Group("/v1", func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if !s.Accepts(c.Request().Header.Get("Authorization")) {
				return c.JSON(plaincatalog.Failure(http.StatusUnauthorized, "NotAuthorizedException", "The token has expired"))
			}
			return next(c)
		}
	})
	group.Use(echov4.Middleware(guard, runtime.IcebergOperations()))
	echov4.Protect(e, guard)
	var extra []plaincatalog.Route
	if s.fault.plansScans {
		extra = append(extra, plaincatalog.Route{Method: http.MethodPost, Path: plaincatalog.TablePath + "/plan", Handle: s.planScan})
	}
	for _, route := range s.Routes(extra...) {
		group.Add(route.Method, strings.NewReplacer("{", ":", "}", "").Replace(route.Path), s.echoHandler(route))
	}
	return e
}

func (s *plainServer) echoHandler(route plaincatalog.Route) echo.HandlerFunc {
	return func(c echo.Context) error {
		body, err := io.ReadAll(c.Request().Body)
		if err != nil {
			return err
		}
		ctx, name := c.Request().Context(), plaincatalog.Name{Namespace: c.Param("namespace"), Table: c.Param("table")}
		var fault plainFault
		if route.Method != http.MethodGet && s.isArmed.Swap(false) {
			fault = s.fault
		}
		if fault.timesOutBefore {
			<-ctx.Done()
			return nil
		}
		if fault.before != nil {
			s.report(fault.before(s, name))
		}
		status, response := route.Handle(ctx, plaincatalog.Request{Name: name, Body: body})
		if fault.after != nil {
			s.report(fault.after(s, name))
		}
		switch {
		case fault.timesOutAfter:
			<-ctx.Done()
			return ctx.Err()
		case response == nil:
			return c.NoContent(status)
		}
		return c.JSON(status, response)
	}
}

// planScan returns all files of the current snapshot.
func (s *plainServer) planScan(_ context.Context, r plaincatalog.Request) (int, plaincatalog.Object) {
	failure := func(err error) (int, plaincatalog.Object) {
		return plaincatalog.Failure(http.StatusInternalServerError, "InternalServerError", err.Error())
	}
	current, err := table.ParseMetadataBytes(s.Table(r.Name).JSON())
	if err != nil {
		return failure(err)
	}
	scan, err := new(planning.Request).ResolveTable(current)
	if err != nil {
		return failure(err)
	}
	plan, err := scan.PlanTable(s.t.Context(), current, iceio.LocalFS{}, 100)
	if err != nil {
		return failure(err)
	}
	files, err := plan.FirstPart()
	if err != nil {
		return failure(err)
	}
	return http.StatusOK, plaincatalog.Object{"status": "completed", "plan-id": scan.PlanID(), "file-scan-tasks": files.FileScanTasks}
}
