package middleware

import (
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/settings"
	"github.com/onceberg/onceberg/runtime"
)

// RefuseWebPages returns middleware that rejects cross-origin browser requests. Otherwise any web
// page could use the catalog through the browser of a user who can reach the server.
//
// On a server without authentication, it checks the request's origin. That alone doesn't stop DNS
// rebinding, where a page makes its own host name resolve to the server's address and so shares its
// origin. The Host header is therefore checked too, if allowed-hosts is set or the server listens
// on a loopback address without authentication.
func RefuseWebPages(s *settings.Settings) echo.MiddlewareFunc {
	withoutAuth := s.Auth.Type == settings.AuthNone
	host, _, _ := net.SplitHostPort(s.Listen)
	checksHost := len(s.AllowedHosts) > 0 || withoutAuth && isLoopback(host)
	origins := http.NewCrossOriginProtection()
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			r := c.Request()
			if withoutAuth && origins.Check(r) != nil {
				return runtime.Errorf(http.StatusForbidden, "", "Cross-origin requests from web pages are not allowed")
			}
			host := requestHost(r)
			allowed := func(name string) bool { return strings.EqualFold(name, host) }
			if checksHost && !isLoopback(host) && !slices.ContainsFunc(s.AllowedHosts, allowed) {
				return runtime.Errorf(http.StatusForbidden, "", "Host %.100q is not listed in the server's allowed-hosts setting", host)
			}
			return next(c)
		}
	}
}

// requestHost returns the Host header without its port.
func requestHost(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.Host); err == nil {
		return host
	}
	return strings.Trim(r.Host, "[]")
}

// isLoopback reports whether the host is localhost or a loopback address.
func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
