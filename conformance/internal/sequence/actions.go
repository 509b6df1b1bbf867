package sequence

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// change is a step's request and its effect on the model.
type change struct {
	request rest.Request
	subject string // for the report; default: the object of the step
	// conflict is the reason why the server must reject the request, or "" if there is none.
	conflict string
	// optional is true if the server may reject the request even after accepting the same action
	// earlier.
	optional bool
	// names contains the objects that the request may create.
	names []resource
	// isCommit is true if the request changes only the metadata of existing objects.
	isCommit bool
	// apply updates the model after the request succeeds.
	apply func(rest.Response)
}

// action returns the change for a step, or nil if the step doesn't apply in the model's current
// state.
type action func(*execution, step) *change

var actions = map[string]action{
	"create-namespace": createNamespace, "drop-namespace": dropNamespace,
	"set-namespace-property": setNamespaceProperty, "remove-namespace-property": removeNamespaceProperty,

	"create-table": create(rest.Tables), "create-view": create(rest.Views), "stage": stage, "commit-staged": commitStaged,
	"rename": rename, "move": rename, "drop": drop, "purge": purge, "register": register, "commit-missing": commitMissing,

	"set-property": commitTo(setProperty, rest.Tables, rest.Views), "remove-property": commitTo(removeProperty, rest.Tables, rest.Views),
	"replace-view": onView(replaceView), "replace-with-used-id": onView(replaceWithUsedID), "replace-with-high-id": onView(replaceWithHighID),
	"replace-query": onView(replaceQuery), "add-version": onView(addUnusedVersion), "earlier-version": onView(useEarlierVersion),
	"limit-versions": onView(limitHistory("version.history.num-entries")),

	"upgrade": onTable(upgrade), "limit-log": onTable(limitHistory("write.metadata.previous-versions-max")),
	"add-snapshot": onTable(addStagedSnapshot), "append-twice": onTable(appendTwice), "late-append": onTable(lateAppend),
	"rollback-and-append": onTable(rollbackAndAppend),

	"append": onTable(appendToMain), "append-to-branch": onTable(appendToBranch), "stale-append": onTable(staleAppend),
	"append-and-expire": onTable(appendAndExpire), "expire": onTable(expire),
	"tag": onTable(moveRef("tag", "v1", "v2")), "rollback": onTable(moveRef("branch", "main")), "remove-ref": onTable(removeRef),
	"set-statistics": onTable(setStatistics("statistics")), "set-partition-statistics": onTable(setStatistics("partition-statistics")),
	"replace-statistics": onTable(replaceStatistics("statistics")), "replace-partition-statistics": onTable(replaceStatistics("partition-statistics")),
	"remove-statistics": onTable(removeStatistics("statistics")), "remove-partition-statistics": onTable(removeStatistics("partition-statistics")),

	"add-column": onTable(addColumn), "rename-column": onTable(renameColumn), "drop-column": onTable(dropColumn),
	"earlier-schema": onTable(useEarlierSchema), "repeat-schema": onTable(repeatSchema), "remove-schema": onTable(removeSchema),
	"partition": onTable(partition), "earlier-spec": onTable(useEarlierSpec), "repeat-spec": onTable(repeatSpec), "remove-spec": onTable(removeSpec),
	"sort": onTable(sortRows), "earlier-order": onTable(useEarlierOrder),

	"transaction": transaction, "failing-transaction": failingTransaction, "double-change": doubleChange,
}

// optionalActions need features that a server may not support. All other actions must succeed from
// their first use. If create-table fails, the case is inconclusive.
var optionalActions = []string{
	"create-table", "set-namespace-property", "remove-namespace-property", "purge", "append-to-branch", "tag", "remove-schema", "remove-spec",
	"set-statistics", "remove-statistics", "set-partition-statistics", "remove-partition-statistics", "limit-log",
	"replace-statistics", "replace-partition-statistics",
}

func createNamespace(e *execution, s step) *change {
	n := s.object.namespace
	if parent, isNested := parents[n]; isNested && e.properties[parent] == nil {
		return nil // a server may either create the parent or reject the request
	}
	c := &change{
		request: rest.CreateNamespaceRequest(e.namespace(n), nil), subject: e.namespaceLabel(n),
		apply: func(rest.Response) { e.properties[n], e.ignored[n] = facts{}, false },
	}
	if e.properties[n] != nil {
		c.conflict = "the namespace already existed"
	}
	return c
}

func dropNamespace(e *execution, s step) *change {
	n := s.object.namespace
	if e.properties[n] == nil || n == 0 && e.properties[childNamespace] != nil {
		return nil // the spec doesn't say whether child namespaces block a drop
	}
	c := &change{
		request: rest.DeleteRequest(rest.NamespacePath(e.namespace(n))), subject: e.namespaceLabel(n),
		optional: e.hasDropped[n], // a server may retain dropped tables for a while
		apply:    func(rest.Response) { delete(e.properties, n) },
	}
	for name := range e.entries {
		if name.namespace == n {
			c.conflict = "the namespace was not empty"
		}
	}
	return c
}

func setNamespaceProperty(e *execution, s step) *change {
	value := strconv.Itoa(s.id)
	return e.changeNamespace(s, jsonObject{"updates": jsonObject{propertyName(s): value}, "removals": []string{}}, value)
}

func removeNamespaceProperty(e *execution, s step) *change {
	if e.properties[s.object.namespace]["properties/"+propertyName(s)] == "" {
		return nil
	}
	return e.changeNamespace(s, jsonObject{"updates": jsonObject{}, "removals": []string{propertyName(s)}}, "")
}

func (e *execution) changeNamespace(s step, body jsonObject, value string) *change {
	n := s.object.namespace
	if e.properties[n] == nil {
		return nil
	}
	return &change{request: rest.Post(rest.NamespacePath(e.namespace(n))+"/properties", body), subject: e.namespaceLabel(n), apply: func(got rest.Response) {
		// A server need not store a property that its response doesn't list.
		if value == "" || bytes.Contains(got.Body, []byte(propertyName(s))) {
			e.properties[n]["properties/"+propertyName(s)] = value
		}
	}}
}

// occupy returns the change for a request that claims the name n for an entry.
func (e *execution) occupy(n name, k rest.Kind, q rest.Request, newEntry func(rest.Response) *entry) *change {
	_, isStaged := e.staged[n] // a server may reserve the name
	c := &change{request: q, optional: isStaged, names: []resource{{n, k}}, apply: func(got rest.Response) { e.entries[n] = newEntry(got) }}
	if e.entries[n] != nil {
		c.conflict = "the name " + e.label(n) + " was in use"
	} else if e.properties[n.namespace] == nil {
		c.conflict = "the namespace of " + e.label(n) + " did not exist"
	}
	return c
}

func (e *execution) createRequest(k rest.Kind, s step) rest.Request {
	properties := jsonObject{propertyName(s): strconv.Itoa(s.id)}
	if k == rest.Tables && e.format != 0 {
		properties["format-version"] = strconv.Itoa(e.format)
	}
	body := jsonObject{"name": s.object.name, "schema": firstSchema(e.nestedColumns).asSchema(0), "properties": properties}
	if k == rest.Views {
		body["view-version"] = rest.ViewVersion(1, "sales", fmt.Sprint("select ", s.id))
	} else {
		body["stage-create"] = s.action == "stage"
	}
	return rest.Post(k.Path(e.namespace(s.object.namespace)), body)
}

// newEntry returns an entry with no properties or snapshots, taking the server-assigned values from
// got.
func (e *execution) newEntry(k rest.Kind, got rest.Response) *entry {
	t := &entry{kind: k, facts: facts{"last-sequence-number": "0"}, loaded: parseLoaded(got)}
	t.facts.setColumns(firstSchema(e.nestedColumns))
	for key, value := range t.Metadata.facts() {
		if key == "uuid" || key == "format-version" || key == "last-column-id" || strings.HasPrefix(key, "column-ids/") {
			t.facts[key] = value
		}
	}
	return t
}

func create(k rest.Kind) action {
	return func(e *execution, s step) *change {
		return e.occupy(s.object, k, e.createRequest(k, s), func(got rest.Response) *entry {
			t := e.newEntry(k, got)
			if setProperty(t, s).apply(t.facts); k == rest.Views {
				t.facts["sql"] = fmt.Sprint("select ", s.id)
			}
			return t
		})
	}
}

// stage stages a table, even under a name that is in use. The server may detect that conflict now
// or at commit time.
func stage(e *execution, s step) *change {
	return &change{
		request: e.createRequest(rest.Tables, s), optional: true, names: []resource{{s.object, rest.Tables}},
		apply: func(got rest.Response) { e.staged[s.object] = got },
	}
}

func commitStaged(e *execution, s step) *change {
	staged, found := e.staged[s.object]
	if !found {
		return nil
	}
	body, _ := rest.DecodeJSON(staged.Body).(jsonObject)
	metadata, _ := body["metadata"].(jsonObject)
	q := rest.Post(e.path(s.object, rest.Tables), jsonObject{"requirements": []jsonObject{{"type": "assert-create"}}, "updates": rest.CreationUpdates(metadata)})
	c := e.occupy(s.object, rest.Tables, q, func(rest.Response) *entry {
		delete(e.staged, s.object)
		t := e.newEntry(rest.Tables, staged)
		maps.Copy(t.facts, propertyFacts(t.Metadata.Properties))
		return t
	})
	// The commit has to succeed only directly after staging, since an intervening step could take
	// or free the name, and only for the format version that every server supports, since the
	// commit specifies one.
	last := e.sent[len(e.sent)-1]
	c.optional = last.action != "stage" || last.object != s.object || parseLoaded(staged).Metadata.Format != formats[0]
	return c
}

func rename(e *execution, s step) *change {
	t := e.entries[s.object]
	if t == nil || s.object == s.target || (s.action == "move") == (s.object.namespace == s.target.namespace) {
		return nil
	}
	q := rest.Post("/"+string(t.kind)+"s/rename", jsonObject{"source": e.identifier(s.object), "destination": e.identifier(s.target)})
	c := e.occupy(s.target, t.kind, q, func(rest.Response) *entry {
		delete(e.entries, s.object)
		// A server may derive the location from the name, so let it change.
		t.history.request = []byte(`{"updates":[{"action":"set-location"}]}`)
		return t
	})
	c.subject, c.optional = e.label(s.object)+" to "+e.label(s.target), c.optional || s.action == "move"
	return c
}

func drop(e *execution, s step) *change {
	t := e.entries[s.object]
	if t == nil {
		return nil
	}
	return &change{request: t.kind.DropRequest(e.namespace(s.object.namespace), rest.EscapeName(s.object.name)), apply: func(rest.Response) {
		delete(e.entries, s.object)
		if e.hasDropped[s.object.namespace] = true; t.kind == rest.Tables && s.action == "drop" {
			e.dropped = t
		}
	}}
}

// purge skips tables with snapshots, because their manifest lists don't exist.
func purge(e *execution, s step) *change {
	if t := e.table(s.object); t == nil || len(t.Metadata.Snapshots) > 0 {
		return nil
	}
	c := drop(e, s)
	c.request.Query = rest.Purge
	return c
}

func register(e *execution, s step) *change {
	t := e.dropped
	if t == nil {
		return nil
	}
	q := rest.RegisterRequest(rest.Tables, e.namespace(s.object.namespace), s.object.name, t.File)
	c := e.occupy(s.object, rest.Tables, q, func(rest.Response) *entry {
		e.dropped, t.history = nil, history{}
		return t
	})
	c.optional = true // another table may use its location now
	return c
}

func (e *execution) commitBody(n name, c *commit) jsonObject {
	return jsonObject{"identifier": e.identifier(n), "requirements": append([]jsonObject{}, c.requirements...), "updates": c.updates}
}

func onTable(build commitFunc) action { return commitTo(build, rest.Tables) }

func onView(build commitFunc) action { return commitTo(build, rest.Views) }

func commitTo(build commitFunc, kinds ...rest.Kind) action {
	return func(e *execution, s step) *change {
		t := e.entries[s.object]
		if t == nil || !slices.Contains(kinds, t.kind) {
			return nil
		}
		c := build(t, s)
		if c == nil {
			return nil
		}
		q := rest.Post(e.path(s.object, t.kind), e.commitBody(s.object, c))
		return &change{
			request: q, conflict: c.conflict, optional: c.optional, isCommit: true,
			apply: func(rest.Response) {
				c.apply(t.facts)
				t.history.request = q.EncodedBody()
			},
		}
	}
}

func commitMissing(e *execution, s step) *change {
	if _, isStaged := e.staged[s.object]; isStaged || e.table(s.object) != nil {
		return nil
	}
	return &change{request: rest.Post(e.path(s.object, rest.Tables), e.commitBody(s.object, setProperty(nil, s))), conflict: "the table did not exist"}
}

// newTransaction returns a transaction with a random commit to s.object and the second commit to
// s.target.
func (e *execution) newTransaction(s step, second *commit) *change {
	a, b := e.table(s.object), e.table(s.target)
	if a == nil || b == nil {
		return nil
	}
	first := setProperty(a, s)
	if e.works["append"] { // otherwise the server may read manifest lists
		first = cmp.Or([]commitFunc{setProperty, appendToMain, addColumn}[s.id%3](a, s), first)
	}
	changes := []jsonObject{e.commitBody(s.object, first), e.commitBody(s.target, second)}
	return &change{
		request: rest.Post("/transactions/commit", jsonObject{"table-changes": changes}), subject: e.label(s.object) + " and " + e.label(s.target),
		conflict: second.conflict, optional: second.optional, isCommit: true,
		apply: func(rest.Response) {
			first.apply(a.facts)
			second.apply(b.facts)
			a.history.request, b.history.request = rest.EncodeJSON(changes[0]), rest.EncodeJSON(changes[1])
			if a == b {
				a.history.document = nil // the server may have written one file or two
			}
		},
	}
}

func transaction(e *execution, s step) *change {
	if s.object == s.target {
		return nil
	}
	return e.newTransaction(s, setProperty(nil, s))
}

func failingTransaction(e *execution, s step) *change {
	c := setProperty(nil, s)
	c.requirements, c.conflict = []jsonObject{assertRef("main", strconv.Itoa(secondID))}, "its last requirement was not met"
	return e.newTransaction(s, c)
}

// doubleChange changes one table twice in a transaction. The server must apply both changes or
// reject it.
func doubleChange(e *execution, s step) *change {
	c := setNamedProperty("conform.second", s)
	s.target, c.optional = s.object, true
	return e.newTransaction(s, c)
}
