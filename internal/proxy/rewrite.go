package proxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
)

const maxConfigSize = 1 << 20

func (p *Handler) rewriteRequest(r *httputil.ProxyRequest) {
	// Nessie's prefix contains "|". With it, net/url would encode the path anew, and turn %2F into "/".
	r.Out.URL.RawPath = strings.ReplaceAll(r.Out.URL.RawPath, "|", "%7C")
	r.SetURL(p.catalog)
	r.Out.URL.RawQuery = r.In.URL.RawQuery // ReverseProxy drops parameters with a semicolon
	r.Out.Header.Del("Accept-Encoding")    // net/http then asks for gzip, and decompresses the response
}

// rewriteResponse keeps the engine on the proxy, and web pages away from the responses.
func (p *Handler) rewriteResponse(response *http.Response) error {
	response.Header.Del("Access-Control-Allow-Origin")
	if target, err := response.Location(); err == nil && response.StatusCode/100 == 3 {
		path, isInCatalog := strings.CutPrefix(target.String(), p.catalog.String()+"/")
		if !isInCatalog || strings.HasPrefix(path, "/") {
			return fmt.Errorf("the catalog redirects to %s, where commits are not protected; change --catalog", withoutSecrets(target))
		}
		response.Header.Set("Location", "/"+path)
	}
	if response.StatusCode == http.StatusOK && response.Request.Method == http.MethodGet && strings.HasSuffix(response.Request.URL.Path, "/v1/config") {
		return p.rewriteConfig(response)
	}
	return nil
}

// rewriteConfig removes the property uri, with which Nessie and Lakekeeper send the engine to their own URL.
func (p *Handler) rewriteConfig(response *http.Response) error {
	defer response.Body.Close()
	var config map[string]json.RawMessage
	if err := json.NewDecoder(io.LimitReader(response.Body, maxConfigSize)).Decode(&config); err != nil {
		return fmt.Errorf("the response to /v1/config is no configuration; is --catalog right? %w", err)
	}
	for _, name := range []string{"defaults", "overrides"} {
		var properties map[string]json.RawMessage
		var uri string
		if json.Unmarshal(config[name], &properties) != nil || json.Unmarshal(properties["uri"], &uri) != nil {
			continue
		}
		if other, err := url.Parse(strings.TrimRight(uri, "/")); err == nil && other.String() != p.catalog.String() {
			p.log.Warn("the catalog names another URL for itself; the proxy stays with --catalog", "uri", withoutSecrets(other))
		}
		delete(properties, "uri")
		config[name], _ = json.Marshal(properties) // they are valid JSON
	}
	if p.hidesKeys {
		delete(config, "idempotency-key-lifetime") // Java would retry with its own keys
	}
	text, err := json.Marshal(config)
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	response.Header.Set("Content-Length", strconv.Itoa(len(text)))
	response.Header.Del("ETag")
	return err
}

func withoutSecrets(u *url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }
