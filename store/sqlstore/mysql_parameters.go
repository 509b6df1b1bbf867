package sqlstore

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// tlsBySSLMode maps the ssl-mode values of MySQL's own clients to the driver's tls parameter. The
// driver can't verify a certificate's issuer without also verifying its host name, so VERIFY_CA
// gets the stricter check.
var tlsBySSLMode = map[string]string{
	"DISABLED": "false", "PREFERRED": "preferred", "REQUIRED": "skip-verify", "VERIFY_CA": "true", "VERIFY_IDENTITY": "true",
}

var (
	sslModeParameter = regexp.MustCompile(`(?i)^ssl[-_]?mode$`)
	sslParameter     = regexp.MustCompile(`(?i)^(use|require)?ssl`)
)

// adaptMySQLParameters translates or rejects parameters meant for other MySQL clients. The driver
// treats any unknown parameter as a session variable, so the user would otherwise get a SQL syntax
// error.
func adaptMySQLParameters(config *mysql.Config) error {
	for _, name := range slices.Sorted(maps.Keys(config.Params)) {
		switch {
		case sslModeParameter.MatchString(name):
			if err := applySSLMode(config, name); err != nil {
				return err
			}
		case sslParameter.MatchString(name):
			return parameterError(name, "is not supported; use ssl-mode, and set the SSL_CERT_FILE environment variable to your CA certificate file")
		case strings.Contains(name, "-"):
			return parameterError(name, "is neither a go-sql-driver/mysql parameter nor a session variable")
		}
	}
	return nil
}

func applySSLMode(config *mysql.Config, name string) error {
	tls, isKnown := tlsBySSLMode[strings.ToUpper(config.Params[name])]
	if !isKnown {
		return parameterError(name, "must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY")
	}
	if config.TLSConfig != "" && config.TLSConfig != tls {
		return parameterError(name, "conflicts with the tls parameter; remove one of them")
	}
	config.TLSConfig = tls
	delete(config.Params, name)
	return nil
}

func parameterError(name, problem string) error {
	return &DSNError{fmt.Sprintf("parameter %q in the MySQL DSN %s", name, problem)}
}
