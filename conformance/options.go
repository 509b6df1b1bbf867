package conformance

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Defaults for Options.
const (
	DefaultDuplicates   = 8
	DefaultTimeout      = 30 * time.Second
	DefaultRetryTimeout = 30 * time.Second
	DefaultPause        = 45 * time.Second
	DefaultSeed         = 1
)

// Options configures a run. The zero value of each field selects its default.
type Options struct {
	// All also tests operations that the server does not advertise.
	All bool
	// Only selects cases by OPERATION/CASE, where * matches any part of a name: "createTable",
	// "createTable/concurrent", "*/replay". Default: all cases.
	Only []string
	// Keep leaves the run's namespaces in the catalog.
	Keep bool
	// Duplicates is the number of concurrent requests in a case. In Run, they share a key.
	Duplicates int
	// Parallel is the number of cases to run concurrently. By default it starts at 4, grows up to
	// 64 if latency is high, and shrinks if the server throttles requests.
	Parallel int
	// Timeout is how long to wait for a response.
	Timeout time.Duration
	// RetryTimeout is how long to keep retrying a request while the server is busy.
	RetryTimeout time.Duration
	// WaitReady is how long to wait for the server to become ready. Default: 0.
	WaitReady time.Duration
	// LifetimeWait is how long the lifetime-end case may wait for a key to expire. The case is
	// skipped if the key lifetime is longer. Default: 0.
	LifetimeWait time.Duration
	// Pause is the minimum delay between a request and its retry in Run's late-retry case; other
	// cases run in the meantime. A shorter pause speeds up the run but misses keys that expire too
	// early. The "dropped" case waits the same time for a purge, clamped to between one and five
	// seconds.
	Pause time.Duration
	// Baseline contains known problems, which do not fail the run. Optional.
	Baseline Baseline
	// RepeatRaces runs each timing-dependent case five times and reports the worst result. Set it
	// when writing a baseline, so that intermittent failures are included.
	RepeatRaces bool
	// OnStart is called with the OPERATION/CASE of every selected case, once the server has
	// responded and the first case starts.
	OnStart func(cases []string)
	// OnResult is called after each case, by one goroutine at a time.
	OnResult func(r Result, done, total int)
	// Strict makes Quality failures fail the run, like any others.
	Strict bool
	// Seed seeds the random operations in RunCatalog and RunCluster.
	Seed uint64
}

func (o Options) withDefaults() Options {
	o.Duplicates = cmp.Or(o.Duplicates, DefaultDuplicates)
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	o.RetryTimeout = cmp.Or(o.RetryTimeout, DefaultRetryTimeout)
	o.Pause = cmp.Or(o.Pause, DefaultPause)
	o.Seed = cmp.Or(o.Seed, DefaultSeed)
	if o.OnStart == nil {
		o.OnStart = func([]string) {}
	}
	if o.OnResult == nil {
		o.OnResult = func(Result, int, int) {}
	}
	return o
}

func (o Options) validate(cases []runner.Case) error {
	switch {
	case o.Duplicates < 2:
		return fmt.Errorf("duplicates must be at least 2: %d", o.Duplicates)
	case o.Parallel < 0:
		return fmt.Errorf("parallel must be at least 1: %d", o.Parallel)
	}
	for _, limit := range []struct {
		name     string
		duration time.Duration
	}{{"Timeout", o.Timeout}, {"RetryTimeout", o.RetryTimeout}, {"LifetimeWait", o.LifetimeWait}, {"WaitReady", o.WaitReady}, {"Pause", o.Pause}} {
		if limit.duration < 0 {
			return fmt.Errorf("%s must not be negative: %v", limit.name, limit.duration)
		}
	}
	for _, pattern := range o.Only {
		if !slices.ContainsFunc(cases, func(c runner.Case) bool { return matches(pattern, c) }) {
			return fmt.Errorf("--only %q matches no case; use OPERATION/CASE, such as %s, where * is a wildcard", pattern, cases[0].Name())
		}
	}
	return nil
}

func (o Options) forRunner() runner.Options {
	return runner.Options{
		All: o.All, Keep: o.Keep, Duplicates: o.Duplicates, Parallel: o.Parallel, RetryTimeout: o.RetryTimeout, LifetimeWait: o.LifetimeWait,
		Seed: o.Seed,
	}
}

// selects reports whether Only selects the case.
func (o Options) selects(c runner.Case) bool {
	return len(o.Only) == 0 || slices.ContainsFunc(o.Only, func(p string) bool { return matches(p, c) })
}

func matches(pattern string, c runner.Case) bool {
	if !strings.Contains(pattern, "/") {
		pattern += "/*"
	}
	matched, err := path.Match(pattern, c.Name())
	return err == nil && matched
}

// Target is the server to test.
type Target struct {
	// URL is the server URL that clients are configured with, without /v1.
	URL string
	// Warehouse is the warehouse for GET /v1/config. Optional.
	Warehouse string
	// Prefix overrides the prefix in the server's configuration. Optional.
	Prefix string
	// ParentNamespace, if set, is an existing namespace under which the run creates its own, with
	// levels separated by dots. Use it for servers that allow tables only under certain namespaces.
	ParentNamespace string
	// Token is a bearer token. Optional.
	Token string
	// NewToken is another token for the same principal, valid at the same time as Token. The
	// new-token case retries with it. By default, that case requests one with OAuth, or is skipped.
	NewToken string
	// SecondToken is a token for another principal with the same permissions. Without it, the
	// other-principal case is skipped.
	SecondToken string
	// OAuth holds the credentials used to request a token when Token is empty or expired.
	// SecondOAuth does the same for SecondToken. Optional.
	OAuth, SecondOAuth *OAuth
	// Header is sent with each request. A Host entry applies only to the catalog, not to a token
	// endpoint on another server, and doesn't change the name that TLS verifies. Optional.
	Header http.Header
	// SigV4 signs each request. Optional.
	SigV4 *SigV4
	// TLS configures client certificates and trusted CAs. Optional.
	TLS *tls.Config
	// BaseLocation is an optional directory such as s3://bucket/tests. Set it for catalogs that
	// require a location for every new table and view.
	BaseLocation string
}

// SigV4 contains the settings for AWS Signature Version 4.
type SigV4 struct {
	// Service is the signing name, such as "glue", "s3tables" or "execute-api".
	Service, Region              string
	AccessKeyID, SecretAccessKey string
	// SessionToken is the session token for temporary credentials. Optional.
	SessionToken string
}

// OAuth contains OAuth 2 client credentials.
type OAuth struct {
	// URL is the token endpoint. Default: the target's /v1/oauth/tokens.
	URL string
	// ClientID is empty for servers that need only a secret.
	ClientID, ClientSecret string
	// Scope is the requested scope. Default: "catalog".
	Scope string
	// Audience is the service for which the token is requested. Optional.
	Audience string
	// Basic sends the credentials in the Authorization header instead of the form.
	Basic bool
}

func (t Target) validate() error {
	u, err := url.Parse(t.URL)
	switch {
	case t.URL == "":
		return errors.New("the target has no URL")
	case err != nil:
		// Don't wrap the parser's error, which may quote a password.
		return errors.New("invalid target URL: expected a URL such as http://localhost:8181")
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("the target URL must begin with http:// or https:// and a host: %q", u.Redacted())
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return fmt.Errorf("the target URL must not contain credentials, a query or a fragment: %q", u.Redacted())
	case t.SigV4 != nil && slices.Contains([]string{t.SigV4.Service, t.SigV4.Region, t.SigV4.AccessKeyID, t.SigV4.SecretAccessKey}, ""):
		return errors.New("the target's SigV4 needs Service, Region, AccessKeyID and SecretAccessKey")
	case t.SecondToken != "" && t.SecondToken == t.Token:
		return errors.New("the second token must belong to another principal")
	case t.OAuth != nil && t.SecondOAuth != nil && cmp.Or(t.SecondOAuth.ClientID, t.SecondOAuth.ClientSecret) == cmp.Or(t.OAuth.ClientID, t.OAuth.ClientSecret):
		return errors.New("the second credentials must belong to another principal")
	}
	return t.validateNewToken()
}

func (t Target) validateNewToken() error {
	// net/http trims header values, so surrounding spaces don't make a token different.
	switch token := strings.TrimSpace(t.NewToken); {
	case t.NewToken == "":
		return nil
	case t.Token == "" && t.OAuth == nil:
		return errors.New("--new-token needs --token or --credential")
	case token == "", token == strings.TrimSpace(t.Token), token == strings.TrimSpace(t.SecondToken):
		return errors.New("--new-token must be another token for the first principal, not a copy of --token or --second-token")
	}
	return nil
}
