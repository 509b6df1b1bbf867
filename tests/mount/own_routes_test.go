package mount

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/runtime/echov5"
	"github.com/onceberg/onceberg/store/memory"
)

// TestApplicationRoutesAreUnaffected sends the same requests to an application with and without each
// entry point, and compares what its client, its middleware and its disk see.
func TestApplicationRoutesAreUnaffected(t *testing.T) {
	testkit.SkipIfShort(t, "starts 900 servers")
	t.Parallel()
	t.Run("echo4", func(t *testing.T) { compareEntryPoints(t, ownEcho4, entryPoints4) })
	t.Run("echo5", func(t *testing.T) { compareEntryPoints(t, ownEcho5, entryPoints5) })
	t.Run("http", func(t *testing.T) { compareEntryPoints(t, ownMux, entryPointsHTTP) })
}

// entryPoint adds the library to a router, and returns the server's handler.
type entryPoint[R http.Handler] func(router R, g *runtime.Guard) http.Handler

func catalogRoutes(g *runtime.Guard) []codec.Route {
	return fewRoutes(generated.Routes(generated.API{}, g))
}

var entryPoints4 = map[string]entryPoint[*echo4.Echo]{
	"Mount": func(e *echo4.Echo, g *runtime.Guard) http.Handler {
		echov4.Mount(e, e.Group("/api"), catalogRoutes(g))
		return e
	},
	"Register": func(e *echo4.Echo, g *runtime.Guard) http.Handler {
		echov4.Register(e, catalogRoutes(g))
		return e
	},
	"Protect": func(e *echo4.Echo, g *runtime.Guard) http.Handler {
		echov4.Protect(e, g)
		return e
	},
	"Middleware": func(e *echo4.Echo, g *runtime.Guard) http.Handler {
		e.Use(echov4.Middleware(g, runtime.IcebergOperations()))
		return e
	},
	"Protect, Middleware and Mount": func(e *echo4.Echo, g *runtime.Guard) http.Handler {
		echov4.Protect(e, g)
		e.Use(echov4.Middleware(g, runtime.IcebergOperations()))
		echov4.Mount(e, e.Group("/api"), catalogRoutes(g))
		return e
	},
	"runtime.Protect": func(e *echo4.Echo, g *runtime.Guard) http.Handler { return runtime.Protect(e, g) },
}

var entryPoints5 = map[string]entryPoint[*echo5.Echo]{
	"Mount": func(e *echo5.Echo, g *runtime.Guard) http.Handler {
		echov5.Mount(e, e.Group("/api"), catalogRoutes(g))
		return e
	},
	"Register": func(e *echo5.Echo, g *runtime.Guard) http.Handler {
		echov5.Register(e, catalogRoutes(g))
		return e
	},
	"Protect": func(e *echo5.Echo, g *runtime.Guard) http.Handler {
		echov5.Protect(e, g)
		return e
	},
	"Middleware": func(e *echo5.Echo, g *runtime.Guard) http.Handler {
		e.Use(echov5.Middleware(g, runtime.IcebergOperations()))
		return e
	},
	"Protect, Middleware and Mount": func(e *echo5.Echo, g *runtime.Guard) http.Handler {
		echov5.Protect(e, g)
		e.Use(echov5.Middleware(g, runtime.IcebergOperations()))
		echov5.Mount(e, e.Group("/api"), catalogRoutes(g))
		return e
	},
	"runtime.Protect": func(e *echo5.Echo, g *runtime.Guard) http.Handler { return runtime.Protect(e, g) },
}

var entryPointsHTTP = map[string]entryPoint[*http.ServeMux]{
	"Protect": func(mux *http.ServeMux, g *runtime.Guard) http.Handler { return runtime.Protect(mux, g) },
	"Middleware": func(mux *http.ServeMux, g *runtime.Guard) http.Handler {
		return runtime.Middleware(g, runtime.IcebergOperations())(mux)
	},
	"Protect and Middleware": func(mux *http.ServeMux, g *runtime.Guard) http.Handler {
		return runtime.Protect(runtime.Middleware(g, runtime.IcebergOperations())(mux), g)
	},
	"Handler": func(mux *http.ServeMux, g *runtime.Guard) http.Handler {
		mux.Handle("/v1/", generated.Handler(generated.API{}, g))
		return mux
	},
	"Protect and Handler": func(mux *http.ServeMux, g *runtime.Guard) http.Handler {
		mux.Handle("/v1/", generated.Handler(generated.API{}, g))
		return runtime.Protect(mux, g)
	},
}

// ownRoute pairs a request with the application's handler for /own/{id}.
type ownRoute struct {
	method, path string
	handle       func(v *visit, w http.ResponseWriter, r *http.Request) error
}

var ownRoutes = map[string]ownRoute{
	"read":           {"GET", "/own/7?page=2", echoRequest},
	"head":           {"HEAD", "/own/7", echoRequest},
	"write":          {"POST", "/own/a%2Fb", echoRequest},
	"unknown path":   {"POST", "/missing", echoRequest},
	"unknown method": {"PATCH", "/own/7", echoRequest},
	"silent read":    {"GET", "/own/7", func(*visit, http.ResponseWriter, *http.Request) error { return nil }},
	"silent write":   {"POST", "/own/7", func(*visit, http.ResponseWriter, *http.Request) error { return nil }},
	"error":          {"POST", "/own/7", func(*visit, http.ResponseWriter, *http.Request) error { return errSuspended }},
	"upload":         {"POST", "/own/7", func(v *visit, _ http.ResponseWriter, r *http.Request) error { return v.upload(r) }},
	"upload and panic": {"POST", "/own/7", func(v *visit, _ http.ResponseWriter, r *http.Request) error {
		panic(fmt.Sprint("after the upload: ", v.upload(r)))
	}},
	"upload before a timeout": {"POST", "/own/7", func(v *visit, w http.ResponseWriter, r *http.Request) error {
		err := v.upload(r)
		v.outliveTimeout(w, r, func(*http.Request) {})
		return err
	}},
	"upload behind a timeout": {"POST", "/own/7", func(v *visit, w http.ResponseWriter, r *http.Request) error {
		v.outliveTimeout(w, r, func(r *http.Request) { v.note("upload", v.upload(r)) })
		return nil
	}},
	"rewrite": {"POST", "/own/7", func(_ *visit, _ http.ResponseWriter, r *http.Request) error {
		r.Method, r.Host, r.RemoteAddr = "PUT", "tenant.example", "192.0.2.1:1"
		r.URL, r.RequestURI = r.URL.JoinPath("rewritten"), "/rewritten"
		return nil
	}},
	"stream": {"POST", "/own/7", func(_ *visit, w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Trailer", "Checksum")
		io.WriteString(w, "first")
		err := http.NewResponseController(w).Flush()
		w.Header().Set("Checksum", "1")
		return errors.Join(err, http.NewResponseController(w).SetWriteDeadline(time.Time{}))
	}},
	"hijack": {"GET", "/own/7", func(_ *visit, w http.ResponseWriter, _ *http.Request) error {
		conn, _, err := w.(http.Hijacker).Hijack()
		if err != nil {
			return err
		}
		defer conn.Close()
		_, err = io.WriteString(conn, "HTTP/1.1 202 Accepted\r\nConnection: close\r\n\r\nhijacked")
		return err
	}},
}

func echoRequest(v *visit, w http.ResponseWriter, r *http.Request) error {
	v.note("handler", describeRequest(r), r.Header)
	for inner := w; ; {
		v.note("writer", fmt.Sprintf("%T", inner))
		wrapper, ok := inner.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			break
		}
		inner = wrapper.Unwrap()
	}
	body, err := io.ReadAll(r.Body)
	w.WriteHeader(http.StatusCreated)
	fmt.Fprint(w, len(body))
	return err
}

func describeRequest(r *http.Request) string {
	address, _, _ := strings.Cut(r.RemoteAddr, ":")
	return fmt.Sprintln(r.Method, r.Host, r.URL, r.RequestURI, address,
		"pattern", r.Pattern, r.PathValue("id"), "form", r.Form, r.PostForm, r.MultipartForm != nil)
}

// visit is one request to a new server.
type visit struct {
	ownRoute
	running sync.WaitGroup

	mu    sync.Mutex
	notes []string
	files []string
}

func (v *visit) note(values ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.notes = append(v.notes, strings.TrimSpace(fmt.Sprintln(values...)))
}

// upload parses the form with a memory limit so low that the file spills to disk.
func (v *visit) upload(r *http.Request) error {
	if err := r.ParseMultipartForm(1); err != nil {
		return err
	}
	file, _, err := r.FormFile("file")
	if err != nil {
		return err
	}
	v.files = append(v.files, file.(*os.File).Name())
	return file.Close()
}

// outliveTimeout runs start behind a timeout middleware, which then gives up. The handler goes on
// to change its request while the server finishes, so the race detector sees any access to it.
func (v *visit) outliveTimeout(w http.ResponseWriter, r *http.Request, start func(*http.Request)) {
	ctx, expire := context.WithCancel(r.Context())
	defer expire()
	timedOut := make(chan struct{})
	defer close(timedOut)
	v.running.Add(1)
	http.TimeoutHandler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		defer v.running.Done()
		start(r)
		expire()
		<-timedOut
		r.Pattern, r.Form, r.MultipartForm = "late", nil, nil
	}), time.Hour, "").ServeHTTP(w, r.WithContext(ctx))
}

var ownMethods = []string{"GET", "HEAD", "POST"}

func ownEcho4(v *visit) *echo4.Echo {
	observe := func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error {
			err := next(c)
			v.note("middleware", c.Path(), c.ParamValues(), c.Response().Status, c.Response().Size, c.Response().Committed, err)
			return err
		}
	}
	e := echo4.New()
	e.Pre(observe)
	e.Use(observe)
	e.Match(ownMethods, "/own/:id", func(c echo4.Context) error { return v.handle(v, c.Response(), c.Request()) }, observe)
	return e
}

func ownEcho5(v *visit) *echo5.Echo {
	observe := func(next echo5.HandlerFunc) echo5.HandlerFunc {
		return func(c *echo5.Context) error {
			err := next(c)
			response, _ := echo5.UnwrapResponse(c.Response())
			v.note("middleware", c.Path(), c.PathValues(), response.Status, response.Size, response.Committed, err)
			return err
		}
	}
	e := echo5.New()
	e.Pre(observe)
	e.Use(observe)
	e.Match(ownMethods, "/own/:id", func(c *echo5.Context) error { return v.handle(v, c.Response(), c.Request()) }, observe)
	return e
}

func ownMux(v *visit) *http.ServeMux {
	mux := http.NewServeMux()
	for _, method := range ownMethods {
		mux.HandleFunc(method+" /own/{id}", func(w http.ResponseWriter, r *http.Request) {
			if err := v.handle(v, w, r); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		})
	}
	return mux
}

// send serves one request behind middleware that logs and recovers, and returns all observations.
func (v *visit) send(t *testing.T, h http.Handler, key string) string {
	v.running.Add(1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer v.running.Done()
		defer func() { v.note("outer middleware", describeRequest(r), recover()) }()
		h.ServeHTTP(w, r)
	}))
	var serverLog bytes.Buffer
	server.Config.ErrorLog = slog.NewLogLogger(slog.NewTextHandler(&serverLog, nil), slog.LevelError)
	server.Start()
	defer server.Close()

	response, err := server.Client().Do(v.newRequest(server.URL, key))
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	response.Body.Close()
	response.Header.Del("Date")
	v.running.Wait()
	server.Close() // waits until net/http has removed the request's files

	v.note("client", response.Status, response.Header, string(body), response.Trailer, err)
	v.note("server log", serverLog.String())
	for _, name := range v.files {
		v.note("file left on disk:", os.Remove(name) == nil)
	}
	return strings.Join(v.notes, "\n")
}

func (v *visit) newRequest(baseURL, key string) *http.Request {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	form.SetBoundary("boundary")
	form.WriteField("title", "rows")
	file, _ := form.CreateFormFile("file", "rows.csv")
	io.WriteString(file, "1,2,3")
	form.Close()

	r, _ := http.NewRequest(v.method, baseURL+v.path, &body)
	r.Host = "app.example"
	r.Header.Set("Content-Type", form.FormDataContentType())
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	return r
}

// compareEntryPoints uses a new guard for each request, because a guard watches the keys on unknown
// routes only until it has warned of one.
func compareEntryPoints[R http.Handler](t *testing.T, newRouter func(*visit) R, entryPoints map[string]entryPoint[R]) {
	situations := map[string]struct {
		key    string
		config runtime.Config
	}{
		"no key":    {},
		"key":       {key: "01900000-0000-7000-8000-000000000001"},
		"ErrorBody": {config: runtime.Config{ErrorBody: func(*runtime.Operation, *runtime.Error) any { return "failed" }}},
	}
	for routeName, route := range ownRoutes {
		for situationName, situation := range situations {
			control := &visit{ownRoute: route}
			want := control.send(t, newRouter(control), situation.key)
			for _, name := range slices.Sorted(maps.Keys(entryPoints)) {
				v := &visit{ownRoute: route}
				guard := newQuietGuard(t, situation.config)
				got := v.send(t, entryPoints[name](newRouter(v), guard), situation.key)
				if got != want {
					t.Errorf("%s, %s, %s: got:\n%s\n\nwant, as without the library:\n%s", name, routeName, situationName, got, want)
				}
			}
		}
	}
}

// The guard buffers the responses of its operations, so only some observations can stay the same.
func TestGuardedRoutesKeepPatternAndDefaultStatus(t *testing.T) {
	t.Parallel()
	const pattern = "/v1/namespaces/:namespace"
	send := func(h http.Handler, base string) *http.Request {
		r := httptest.NewRequest("DELETE", base+"/v1/namespaces/sales", nil)
		h.ServeHTTP(httptest.NewRecorder(), r)
		return r
	}

	var status4, status5 int
	e4, e5 := echo4.New(), echo5.New()
	e4.DELETE(pattern, func(c echo4.Context) error {
		status4 = c.Response().Status
		return nil
	})
	e5.DELETE(pattern, func(c *echo5.Context) error {
		status5 = c.Response().(*echo5.Response).Status
		return nil
	})
	send(entryPoints4["Protect"](e4, newQuietGuard(t, runtime.Config{})), "")
	protected := send(entryPoints5["Protect"](e5, newQuietGuard(t, runtime.Config{})), "")
	mounted := send(entryPoints5["Mount"](echo5.New(), newQuietGuard(t, runtime.Config{})), "/api")

	if status4 != http.StatusOK || status5 != http.StatusOK {
		t.Errorf("default status = %d on Echo 4 and %d on Echo 5, want 200 on both", status4, status5)
	}
	if protected.Pattern != pattern || mounted.Pattern != "/api"+pattern {
		t.Errorf("Pattern = %q with Protect and %q with Mount, want %q and %q", protected.Pattern, mounted.Pattern, pattern, "/api"+pattern)
	}
}

func newQuietGuard(t *testing.T, config runtime.Config) *runtime.Guard {
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	config.Logger = slog.New(slog.DiscardHandler)
	guard, err := runtime.NewGuard(records, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { guard.Close(t.Context()); records.Close() })
	return guard
}
