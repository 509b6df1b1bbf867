package secretname

import (
	"regexp"
	"slices"
	"strings"
)

// MinTokenLength is the length below which a value is rarely a token.
const MinTokenLength = 16

// credentialWords are substrings of the names under which a request identifies its sender.
var credentialWords = []string{"auth", "user", "principal", "identity", "tenant", "email", "cert", "key"}

// IdentifiesSender reports whether a request's header or parameter, whose name is in lower case,
// looks like a credential or names a user or tenant.
func IdentifiesSender(name string) bool {
	if name == "user-agent" || strings.Contains(name, "idempot") { // they contain "user" and "key"
		return false
	}
	if strings.HasPrefix(name, "content-") || strings.HasPrefix(name, "accept") {
		return false
	}
	return slices.ContainsFunc(credentialWords, func(word string) bool { return strings.Contains(name, word) }) || Matches(name)
}

var (
	requestTokenName = regexp.MustCompile(`(sess(ion)?[-_.]?(id)?|(^|[^a-z])(sid|pat)|auth|authorization|token|jwt|secret|key|password)$`)
	otherTokenName   = regexp.MustCompile(`idempot|[cx]srf|tenant`)
)

// IsRequestToken reports whether a request's header, parameter or cookie, whose name is in lower
// case, holds a credential that only its sender should know.
func IsRequestToken(name string) bool {
	return requestTokenName.MatchString(name) && !otherTokenName.MatchString(name)
}

var (
	sessionName    = regexp.MustCompile(`(?i)(sess(ion)?[-_.]?(id)?|(^|[^a-z])sid|auth)$`)
	csrfName       = regexp.MustCompile(`(?i)[cx]srf`)
	harmlessHeader = regexp.MustCompile(`(?i)^(access-control-|content-|strict-transport-|trace)|^link$|rate-?limit|` +
		`(^|-)(id|location|vary|policy|control|timing|expires|modified|deprecation|sunset|warning)$`)
	oneTimeHeader = regexp.MustCompile(`(?i)(^|-)(otp|pin|code|key)$`)
	countHeader   = regexp.MustCompile(`(?i)(s|count|remaining|used|limit|reset|ttl|expires|expires-in|expiry|timeout|age)$`)
)

var tracker = regexp.MustCompile(`^(_(ga|gid|gat|gcl|fbp|clck|clsk|uetsid|uetvid|dd_s|pk|hp2)[=_.]|_hj|__utm|__hs|` +
	`__cf_bm=|_cfuvid=|AWSALB(TG)?(CORS)?=|AMP_|ajs_|mp_\w+_mixpanel=|ph_\w+_posthog=|OptanonConsent=)`)

// IsTracker reports whether a cookie, given as name=value, belongs to a well-known analytics script or
// load balancer.
func IsTracker(cookie string) bool { return tracker.MatchString(cookie) }

// IsSession reports whether a cookie or header is named like those of session middleware.
func IsSession(name string) bool { return sessionName.MatchString(name) }

// IsCSRF reports whether a cookie or header is named like those of CSRF middleware.
func IsCSRF(name string) bool { return csrfName.MatchString(name) }

// IsHarmlessHeader reports whether name is a usual response header whose long values aren't secrets.
func IsHarmlessHeader(name string) bool { return harmlessHeader.MatchString(name) }

// IsTokenHeader reports whether a response header is named like one that signs its holder in.
func IsTokenHeader(name string) bool {
	isNamed := strings.EqualFold(name, "Authorization") || IsProperty([]byte(name))
	return isNamed && !IsCSRF(name) && !IsHarmlessHeader(name)
}

// MayBeSecretHeader reports whether a response header has any of the names that secrets have.
func MayBeSecretHeader(name string) bool {
	return Matches(name) || IsProperty([]byte(name)) || IsSession(name) || IsCSRF(name) || oneTimeHeader.MatchString(name)
}

// IsCount reports whether a number in this header counts something, as in X-Remaining-Tokens.
func IsCount(name string) bool { return countHeader.MatchString(name) && !IsSession(name) }

// sharedPrincipals are the usual names for a caller who hasn't signed in.
var sharedPrincipals = []string{"anonymous", "anon", "guest", "public", "nobody", "unauthenticated"}

// IsSharedPrincipal reports whether name stands for any caller who hasn't signed in.
func IsSharedPrincipal(name string) bool {
	return slices.Contains(sharedPrincipals, strings.ToLower(name))
}
