package enginerun

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"strconv"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
)

// SentAgain is the rest.Exchange.Note of a retry: a commit with the same body as the first commit.
const SentAgain = "sent again"

// Withheld is the rest.Exchange.Error of a commit that a fault has kept from the catalog.
const Withheld = "the catalog did not get this request"

// addsSnapshot reports whether a request is a commit that adds a snapshot to a table.
func addsSnapshot(r *http.Request, body []byte) bool {
	return r.Method == http.MethodPost && bytes.Contains(body, []byte(`"add-snapshot"`))
}

// recorder forwards requests to the catalog and records commits that add a snapshot.
type recorder struct {
	url    string
	server *http.Server

	mu      sync.Mutex
	skip    int    // the number of successful commits before the recording begins
	first   []byte // the body of the first commit
	commits []rest.Exchange
}

func startRecorder(s *rest.Client, skip int) (*recorder, error) {
	configTarget, err := url.Parse(s.URL)
	if err != nil {
		return nil, err
	}
	target, err := url.Parse(s.CatalogURL)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &recorder{url: "http://" + listener.Addr().String(), skip: skip}
	r.server = &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, err := io.ReadAll(q.Body)
		if err != nil {
			return
		}
		q.Body = io.NopCloser(bytes.NewReader(body))
		forward := &httputil.ReverseProxy{
			Transport: s.Transport,
			Rewrite:   func(p *httputil.ProxyRequest) { p.SetURL(target) },
			ModifyResponse: func(response *http.Response) error {
				r.recordCommit(q, body, rest.Exchange{Status: response.StatusCode})
				return nil
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
				r.recordCommit(q, body, rest.Exchange{Error: err.Error()})
				w.WriteHeader(http.StatusBadGateway)
			},
		}
		if path.Clean(q.URL.Path) == "/v1/config" {
			q.Header.Del("Accept-Encoding") // the transport then decompresses the response
			forward.Rewrite = func(p *httputil.ProxyRequest) { p.SetURL(configTarget) }
			forward.ModifyResponse = removeURI
		}
		forward.ServeHTTP(w, q)
	})}
	go func() { _ = r.server.Serve(listener) }() // returns after Close
	return r, nil
}

// recordCommit appends the request to r.commits if the request adds a snapshot.
func (r *recorder) recordCommit(q *http.Request, body []byte, e rest.Exchange) {
	if !addsSnapshot(q, body) {
		return
	}
	e.Method, e.Path, e.Key = q.Method, q.URL.Path, q.Header.Get(generated.KeyHeader)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.skip > 0 {
		if e.Status/100 == 2 {
			r.skip--
		}
		return
	}
	if len(r.commits) == 0 {
		r.first = body
	} else if bytes.Equal(body, r.first) {
		e.Note = SentAgain
	}
	r.commits = append(r.commits, e)
}

func (r *recorder) recordedCommits() []rest.Exchange {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.commits
}

// isRecording reports whether the recorder will record the next commit.
func (r *recorder) isRecording() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.skip == 0
}

// removeURI removes the property uri from a configuration. An engine would use that address instead of the proxy.
func removeURI(response *http.Response) error {
	body, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if config, ok := rest.DecodeJSON(body).(map[string]any); ok {
		for _, name := range []string{"defaults", "overrides"} {
			properties, _ := config[name].(map[string]any)
			delete(properties, "uri")
		}
		body = rest.EncodeJSON(config)
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	response.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return nil
}
