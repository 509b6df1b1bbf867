package enginerun

import (
	"bytes"
	"net/http"
	"path"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/faultproxy"
)

// SentAgain is the rest.Exchange.Note of a retry: a commit with the same body as the first commit.
const SentAgain = "sent again"

// Withheld is the rest.Exchange.Error of a commit that an injected fault kept from reaching the
// catalog.
const Withheld = "the proxy did not forward this request to the catalog"

// addsSnapshot reports whether a request is a commit that adds a snapshot to a table.
func addsSnapshot(r *http.Request, body []byte) bool {
	return r.Method == http.MethodPost && bytes.Contains(body, []byte(`"add-snapshot"`))
}

// recorder forwards requests to the catalog and records commits that add a snapshot.
type recorder struct {
	*faultproxy.Proxy
	configURL string // base URL for /v1/config
	host      string // overrides the host name in the catalog's URL; optional
	recorded  func() // called after each addition to commits

	mu      sync.Mutex
	skip    int    // successful commits to skip before recording
	first   []byte // the body of the first commit
	commits []rest.Exchange
}

func startRecorder(s *rest.Client, skip int, recorded func()) (r *recorder, err error) {
	r = &recorder{configURL: s.URL, host: s.Target.Host(), skip: skip, recorded: recorded}
	r.Proxy, err = faultproxy.Start(faultproxy.Upstream{URL: s.CatalogURL, Transport: s.WithNewConnections().Transport}, r.forward)
	return r, err
}

func (r *recorder) forward(w http.ResponseWriter, q *http.Request, catalog faultproxy.Upstream) {
	q.Host = r.host // the catalog expects its own host name
	isConfig := path.Clean(q.URL.Path) == "/v1/config"
	if isConfig {
		q.Header.Del("Accept-Encoding") // the transport then decompresses the response
		catalog.URL = r.configURL
	}
	body := faultproxy.ReadBody(q)
	response, err := catalog.Fetch(q)
	if err != nil {
		r.recordCommit(q, body, rest.Exchange{Error: err.Error()})
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	r.recordCommit(q, body, rest.Exchange{Status: response.Status})
	if isConfig {
		response.Body = removeURI(response.Body)
	}
	response.Send(w)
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
	r.recorded()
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

// removeURI removes the "uri" property from a configuration response, because an engine would
// follow it and bypass the proxy.
func removeURI(body []byte) []byte {
	if config, ok := rest.DecodeJSON(body).(map[string]any); ok {
		for _, name := range []string{"defaults", "overrides"} {
			delete(rest.AsObject(config[name]), "uri")
		}
		body = rest.EncodeJSON(config)
	}
	return body
}
