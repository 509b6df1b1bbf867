package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// unavailableError means that the server is not ready. The same request can succeed later.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error { return e.error }

// Connect gets the tokens and the configuration of the server. If the server is not ready, it repeats
// the requests for Limits.WaitReady.
func Connect(ctx context.Context, target Target, o Limits) (*Client, error) {
	s := &Client{
		Target: target, URL: strings.TrimSuffix(strings.TrimRight(target.URL, "/"), "/v1"), timeout: o.Timeout,
		Transport: &http.Transport{MaxIdleConnsPerHost: o.Connections},
	}
	for deadline := time.Now().Add(o.WaitReady); ; {
		err := s.connectOnce(ctx)
		var unavailable unavailableError
		if !errors.As(err, &unavailable) || time.Now().After(deadline) || Sleep(ctx, pingPause) != nil {
			return s, err
		}
	}
}

func (s *Client) connectOnce(ctx context.Context) (err error) {
	s.Token, s.prefix = s.Target.Token, s.Target.Prefix
	if s.Token == "" && s.Target.OAuth != nil {
		if s.Token, err = s.requestToken(ctx, s.Target.OAuth); err != nil {
			return fmt.Errorf("requesting a token: %w", err)
		}
	}
	if s.Target.SecondToken == "" && s.Target.SecondOAuth != nil {
		if s.Target.SecondToken, err = s.requestToken(ctx, s.Target.SecondOAuth); err != nil {
			return fmt.Errorf("requesting a token for the second principal: %w", err)
		}
	}
	got := s.Send(ctx, s.ConfigRequest(), SendOptions{})
	if !got.OK() {
		return s.connectError(s.ConfigRequest(), got)
	}
	s.Config = Config{}
	if err := json.Unmarshal(got.Body, &s.Config); err != nil {
		return fmt.Errorf("GET %s/v1/config returns no catalog configuration: %w", s.URL, err)
	}
	s.prefix = cmp.Or(s.prefix, s.Config.Property("prefix"))
	s.selectCatalogURL(ctx)
	if err := s.checkNamespaces(ctx); err != nil || s.Target.SecondToken == "" {
		return err
	}
	// Some servers do not check tokens for the configuration.
	for _, r := range []Request{s.ConfigRequest(), listNamespaces} {
		if got := s.Send(ctx, r, SendOptions{Token: s.Target.SecondToken}); got.Status == http.StatusUnauthorized {
			return fmt.Errorf("the server rejects the second token: %s %s: %v", r.Method, s.Path(r), got)
		}
	}
	return nil
}

// selectCatalogURL sets CatalogURL. It follows an override of uri only if the catalog is missing at the URL of the
// target: a server in a container or behind a proxy often advertises an address that the tester does not want.
func (s *Client) selectCatalogURL(ctx context.Context) {
	s.CatalogURL = s.URL
	uri, _ := s.Config.Overrides["uri"].(string)
	scheme, _, _ := strings.Cut(s.URL, "://")
	keepsEncryption := strings.HasPrefix(uri, "https://") || strings.HasPrefix(uri, scheme+"://")
	if keepsEncryption && s.Send(ctx, listNamespaces, SendOptions{}).Status == http.StatusNotFound {
		s.CatalogURL = strings.TrimRight(uri, "/")
	}
}

var listNamespaces = Request{Method: http.MethodGet, Path: "/namespaces"}

// checkNamespaces lists the namespaces and reads the parent namespace. An error shows that the token,
// the prefix or the parent namespace is missing or wrong.
func (s *Client) checkNamespaces(ctx context.Context) error {
	reads := []Request{listNamespaces}
	if parent := s.Target.ParentNamespace; parent != "" {
		reads = append(reads, Request{Method: http.MethodGet, Path: NamespacePath(parent)})
	}
	for _, r := range reads {
		got := s.Send(ctx, r, SendOptions{})
		if !got.OK() && got.Status != http.StatusForbidden && s.Advertises(r.Operation()) {
			return s.connectError(r, got)
		}
	}
	return nil
}

// connectError returns the error for a failed request of connect. It names the option that is
// probably missing or wrong.
func (s *Client) connectError(r Request, got Response) error {
	err := fmt.Errorf("%s %s: %v", r.Method, s.requestURL(r), got)
	var hint string
	switch {
	case got.Status == 0 || got.Status >= 500 && r.Path == "/config":
		return unavailableError{err}
	case got.Status == http.StatusUnauthorized && s.Token == "":
		hint = "use --token or --credential"
	case got.Status == http.StatusUnauthorized:
		hint = "the server does not accept the token"
	case r.Path == "/config" && got.Status == http.StatusNotFound && got.MediaType() != "application/json":
		hint = "is this the URL of an Iceberg REST catalog, without /v1?"
	case r.Path != "/config" && r.Path != listNamespaces.Path:
		hint = "create the parent namespace, or change --parent-namespace"
	case s.Target.Warehouse == "":
		hint = "use --warehouse"
		if s.prefix == "" && r.Path != "/config" {
			hint += " or --prefix"
		}
	case s.Target.Prefix != "":
		hint = "check --prefix"
	default:
		hint = "check --warehouse"
	}
	err = fmt.Errorf("%w; %s", err, hint)
	if got.Status >= 500 {
		return unavailableError{err}
	}
	return err
}

// requestToken exchanges OAuth credentials for a token.
func (s *Client) requestToken(ctx context.Context, o *OAuth) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	form := url.Values{
		"grant_type": {"client_credentials"}, "scope": {cmp.Or(o.Scope, "catalog")},
		"client_id": {o.ClientID}, "client_secret": {o.ClientSecret},
	}
	endpoint := cmp.Or(o.URL, s.URL+"/v1/oauth/tokens")
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return "", errors.New("invalid URL of the token endpoint")
	}
	for name, values := range s.Target.Header {
		r.Header[http.CanonicalHeaderKey(name)] = values
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	got, err := s.Transport.RoundTrip(r)
	if err != nil {
		return "", unavailableError{err}
	}
	defer got.Body.Close()
	var token struct {
		AccessToken string `json:"access_token"`
		Error       any    `json:"error"` // a string, or an object in Iceberg's format
		Description string `json:"error_description"`
	}
	err = json.NewDecoder(io.LimitReader(got.Body, maxResponseSize)).Decode(&token)
	switch {
	case got.StatusCode >= 500:
		return "", unavailableError{fmt.Errorf("the response is %s", got.Status)}
	case got.StatusCode != http.StatusOK:
		text := fmt.Sprintf("the response is %s", got.Status)
		if token.Error != nil {
			text += fmt.Sprintf(" (%s %s)", Truncate(string(EncodeJSON(token.Error)), maxExcerpt/2), Truncate(token.Description, maxExcerpt/2))
		}
		if token.Error == "invalid_scope" {
			return "", fmt.Errorf("%s; set the scope of the server with --scope", text)
		}
		return "", fmt.Errorf("%s; check --credential and --oauth2-server-uri", text)
	case err != nil || token.AccessToken == "":
		return "", errors.New("the response has no access_token")
	}
	return token.AccessToken, nil
}

// WaitForResponse requests the configuration until the server responds. After several requests without a response,
// it returns the last error.
func (s *Client) WaitForResponse(ctx context.Context) error {
	var last error
	for range pings {
		got := s.Send(ctx, s.ConfigRequest(), SendOptions{})
		if got.Status != 0 || ctx.Err() != nil {
			return nil
		}
		last = got.Err
		if Sleep(ctx, pingPause) != nil {
			return nil
		}
	}
	return last
}
