package runtime

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
)

var configOperation = &Operation{ID: "getConfig", Method: http.MethodGet, Path: "/v1/config"}

func isConfig(op *Operation) bool {
	if op.Method != http.MethodGet {
		return false
	}
	return op.ID == configOperation.ID || op.Path == configOperation.Path
}

// serveConfig serves GET /v1/config with next, and adds the key lifetime to the response unless it
// is hidden.
func (g *Guard) serveConfig(w http.ResponseWriter, r *http.Request, next http.Handler) {
	a := &attempt{header: w.Header().Clone()}
	next.ServeHTTP(a, r)
	if a.status == http.StatusOK && r.Method == http.MethodGet {
		isHidden := g.hidesLifetime(r)
		if err := g.setLifetime(a, w.Header(), isHidden); err != nil && !isHidden {
			g.cfg.Logger.Warn("cannot add the key lifetime to the GET /v1/config response, so clients will not send keys", slog.Any("cause", err))
		}
	}
	clear(w.Header())
	a.copyTo(w)
}

// setLifetime rewrites the config response in a. It replaces or removes any lifetime that the
// server set, because only the guard knows how long records are kept. It also records the
// advertised namespace-separator. outer holds the headers set by outer middleware.
func (g *Guard) setLifetime(a *attempt, outer http.Header, isHidden bool) error {
	body, err := httpmsg.Decode(a.header, outer, a.body.Bytes(), httpmsg.MaxBody)
	if err != nil {
		return err
	}
	var config map[string]json.RawMessage
	if json.Unmarshal(body, &config) != nil || config == nil {
		return errors.New("the body is not a JSON object")
	}
	g.separators.Learn(body)
	config["idempotency-key-lifetime"] = strconv.AppendQuote(nil, FormatDuration(g.Lifetime()))
	if isHidden {
		delete(config, "idempotency-key-lifetime")
	}
	// These headers describe the old body.
	for _, name := range []string{"Content-Encoding", "Content-Length", "Content-Digest", "ETag", "Etag"} {
		if outer[name] == nil {
			delete(a.header, name)
		}
	}
	a.body.Reset()
	encoder := json.NewEncoder(&a.body)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(config)
}
