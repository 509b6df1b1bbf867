package faulty

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/generated"
)

// members is a JSON object.
type members = map[string]any

// call is a request on its way to a correct catalog.
type call struct {
	*http.Request
	operation string
	body      members // nil if the request has no JSON object
	text      string  // the original body
	catalog   http.Handler
}

// behaviour returns the server's response to a call, or nil to forward the possibly modified call.
type behaviour func(*call) *response

var pathParameter = regexp.MustCompile(`\{[^/]+\}`)

// startCatalog starts a server that applies b in front of a correct catalog, and returns its URL.
func startCatalog(t *testing.T, catalog http.Handler, b behaviour) string {
	t.Helper()
	server := httptest.NewServer(withBehaviour(catalog, b))
	t.Cleanup(server.Close)
	return server.URL
}

func withBehaviour(catalog http.Handler, b behaviour) http.Handler {
	mux := http.NewServeMux()
	for _, op := range generated.Operations {
		pattern := pathParameter.ReplaceAllStringFunc(strings.Replace(op.Endpoint(), "/{prefix}", "", 1), strings.NewReplacer("-", "").Replace)
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			c := &call{Request: r, operation: op.ID, text: readRequest(r).body, catalog: catalog}
			c.body = decode(c.text)
			a := b(c)
			if a == nil {
				a = c.forward()
			}
			a.header.Del("Content-Length")
			a.send(w)
		})
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { unknownPath().send(w) })
	return mux
}

func unknownPath() *response { return errorResponse(404, "NotFound", "Unknown path") }

func decode(text string) (object members) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&object) // nil for other text
	return object
}

func encode(value any) string {
	text, _ := json.Marshal(value) // it was JSON before
	return string(text)
}

func object(value any) members {
	object, _ := value.(members)
	return object
}

// forward returns the response of the correct catalog to the call.
func (c *call) forward() *response {
	if c.body == nil {
		return c.send(c.Method, c.URL.RequestURI(), c.text)
	}
	return c.send(c.Method, c.URL.RequestURI(), encode(c.body))
}

// send sends another request to the correct catalog.
func (c *call) send(method, uri, body string) *response {
	r := httptest.NewRequest(method, uri, strings.NewReader(body))
	r.Header = c.Header.Clone()
	r.Header.Set("Content-Type", "application/json")
	r.Header.Del("Accept-Encoding")
	return serve(c.catalog, r)
}

func jsonResponse(body string) *response {
	return &response{http.StatusOK, http.Header{"Content-Type": {"application/json"}}, []byte(body)}
}

// on restricts b to operations whose entire ID matches a regular expression.
func on(operations string, b behaviour) behaviour {
	pattern := regexp.MustCompile("^(" + operations + ")$")
	return when(func(c *call) bool { return pattern.MatchString(c.operation) }, b)
}

func when(condition func(*call) bool, b behaviour) behaviour {
	return func(c *call) *response {
		if !condition(c) {
			return nil
		}
		return b(c)
	}
}

// containing restricts b to requests whose body matches a regular expression. The body's fields are
// in alphabetical order.
func containing(expression string, b behaviour) behaviour {
	pattern := regexp.MustCompile(expression)
	return when(func(c *call) bool { return pattern.MatchString(c.text) }, b)
}

// firstOf applies the behaviors in order until one returns a response.
func firstOf(behaviours ...behaviour) behaviour {
	return func(c *call) *response {
		for _, b := range behaviours {
			if a := b(c); a != nil {
				return a
			}
		}
		return nil
	}
}

// respond returns the given status without calling the catalog.
func respond(status int) behaviour {
	return func(*call) *response { return errorResponse(status, "SomeException", "Some message") }
}

func editRequest(edit func(*call)) behaviour {
	return func(c *call) *response {
		edit(c)
		return nil
	}
}

// rewrite replaces the matches of a regular expression in the request body.
func rewrite(expression, replacement string) behaviour {
	pattern := regexp.MustCompile(expression)
	return editRequest(func(c *call) { c.body = decode(pattern.ReplaceAllString(c.text, replacement)) })
}

// rewriteResponse replaces the matches of a regular expression in the response body.
func rewriteResponse(expression, replacement string) behaviour {
	pattern := regexp.MustCompile(expression)
	return func(c *call) *response {
		a := c.forward()
		a.body = pattern.ReplaceAll(a.body, []byte(replacement))
		return a
	}
}

// insteadOf applies b after the catalog returns the given status.
func insteadOf(status int, b behaviour) behaviour {
	return func(c *call) *response {
		if a := c.forward(); a.status != status {
			return a
		}
		return b(c)
	}
}

// ignore removes the updates and requirements of these types from a commit.
func ignore(types ...any) behaviour {
	return editRequest(func(c *call) {
		for name, member := range map[string]string{"updates": "action", "requirements": "type"} {
			if elements := list(c.body[name]); elements != nil {
				c.body[name] = slices.DeleteFunc(elements, func(e any) bool { return slices.Contains(types, object(e)[member]) })
			}
		}
	})
}

func ignoreMembers(names ...string) behaviour {
	return editRequest(func(c *call) {
		for _, name := range names {
			delete(c.body, name)
		}
	})
}

// needs returns 500 for a request that omits an optional field.
func needs(member string) behaviour {
	return when(func(c *call) bool { return c.body[member] == nil }, respond(500))
}

func setQuery(query string) behaviour { return editRequest(func(c *call) { c.URL.RawQuery = query }) }

// commitSeparately commits the changes of a transaction one after the other.
func commitSeparately(c *call) *response {
	for _, change := range list(c.body["table-changes"]) {
		id := object(object(change)["identifier"])
		if id == nil {
			return respond(400)(c)
		}
		if a := c.send("POST", fmt.Sprintf("/v1/namespaces/%s/tables/%s", list(id["namespace"])[0], id["name"]), encode(change)); a.status != 200 {
			return a
		}
	}
	return &response{status: 204}
}

// refuseRepeats responds with 409 to a commit that it has seen before.
func refuseRepeats() behaviour {
	var seen sync.Map
	return containing("add-snapshot", when(func(c *call) bool {
		_, repeated := seen.LoadOrStore(c.text, true)
		return repeated
	}, respond(409)))
}

// doubtConflictsAfterExpiry returns "state unknown" instead of 409 for tables with expired snapshots.
func doubtConflictsAfterExpiry() behaviour {
	var expired sync.Map
	hasExpired := func(c *call) bool {
		_, ok := expired.Load(c.URL.Path)
		return ok
	}
	stateUnknown := func(*call) *response {
		return errorResponse(500, "CommitStateUnknownException", "The commit may have been applied")
	}
	return firstOf(
		containing("remove-snapshots", editRequest(func(c *call) { expired.Store(c.URL.Path, true) })),
		when(hasExpired, insteadOf(409, stateUnknown)))
}

// loseFilesOfDrops rejects the registration of a table's metadata file once the given operation has
// removed the table.
func loseFilesOfDrops(operation string) behaviour {
	var deleted sync.Map
	return firstOf(
		on(operation, editRequest(func(c *call) {
			table := c.send("GET", strings.TrimSuffix(c.URL.EscapedPath(), "/unregister"), "")
			deleted.Store(decode(string(table.body))["metadata-location"], true)
		})),
		on("registerTable", when(func(c *call) bool {
			_, isDeleted := deleted.Load(c.body["metadata-location"])
			return isDeleted
		}, respond(400))))
}
