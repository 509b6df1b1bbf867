package catalog

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/claims"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/runtime"
)

// Action is what a request does to a namespace, table or view.
type Action string

// The actions. A rename requires ActionDrop and ActionRead on the old name, and ActionCreate on the
// new one.
const (
	// ActionList lists the names in a namespace, and checks whether the namespace exists.
	ActionList Action = "list"
	// ActionRead loads metadata and reads files.
	ActionRead Action = "read"
	// ActionWrite changes an existing namespace, table or view.
	ActionWrite Action = "write"
	// ActionCreate creates a namespace, table or view.
	ActionCreate Action = "create"
	// ActionDrop drops a namespace, table or view.
	ActionDrop Action = "drop"
)

// Actions lists all actions.
var Actions = []Action{ActionList, ActionRead, ActionWrite, ActionCreate, ActionDrop}

// Values of Access.Kind.
const (
	kindNamespace = "namespace"
	kindTable     = "table"
	kindView      = "view"
)

// Access is an action on a namespace, table or view. A request may need several accesses.
type Access struct {
	Action Action
	// Kind is "namespace", "table" or "view".
	Kind string
	// Namespace holds the levels of the namespace. It is empty for the root.
	Namespace []string
	// Name is the name of the table or view. It is empty for a namespace.
	Name string
}

// AnyName reports whether the name of the table or view is still unknown, because only the
// request's body contains it. Name is then empty. Namespace is also empty if the path does
// not contain it.
func (a Access) AnyName() bool { return a.Name == "" && a.Kind != kindNamespace }

// String returns a human-readable description, such as "drop table sales.orders". Different
// accesses may have the same description.
func (a Access) String() string {
	name := strings.Join(a.Namespace, ".")
	switch {
	case a.AnyName() && name == "":
		return string(a.Action) + " " + a.Kind + "s"
	case a.AnyName():
		return string(a.Action) + " " + a.Kind + "s in " + name
	case a.Name != "":
		name += "." + a.Name
	case name == "":
		return string(a.Action) + " the root namespace"
	}
	return string(a.Action) + " " + a.Kind + " " + name
}

// Authorizer decides what principals may do. Allows must be safe for concurrent use. It is called
// before a request is served or replayed, so the table may no longer exist, for example when a drop
// is retried.
type Authorizer interface {
	// Allows reports whether the principal may perform the access. If access.AnyName is
	// true, it reports whether the principal may perform the action on at least one table
	// or view of the namespace. It is called again when the name is known.
	//
	// An error rejects the request. A *runtime.Error is sent to the client; any other error becomes
	// a 403 that doesn't include the error's text.
	Allows(ctx context.Context, principal string, access Access) (bool, error)
}

// PatternAuthorizer is an Authorizer that can also decide for name patterns. It lets the catalog
// merge the claims on files that purged tables left in a shared directory. With a plain Authorizer,
// the catalog has to keep a claim for each such table, and requests for that directory get slower
// as they accumulate.
type PatternAuthorizer interface {
	Authorizer
	// AllowsAll is like Allows, but each * in access.Name is a wildcard, as in "tmp_*". It reports
	// whether the principal may perform the access on every matching name.
	AllowsAll(ctx context.Context, principal string, access Access) (bool, error)
}

// Authorize returns the hook for runtime.Config.Authorize. The hook calls the authorizer for each
// access that a request needs, and rejects the request if any is denied. If a request refers to
// files of other tables or views, the catalog consults the authorizer about those too. A nil
// authorizer allows everything. Authorize must be called before the catalog serves requests.
//
// Two denials lead to further calls. namespaceExists is also allowed with ActionList. A load of a
// name below a readable table, such as orders.files, gets 404 if nothing can exist there.
//
// The hook also rejects bodies that exceed Config.Limits. It reads the body only if the authorizer
// allows at least one of the operation's actions on the name in the path.
func (c *Catalog) Authorize(a Authorizer) func(context.Context, *runtime.Request) error {
	c.authorizer = a
	c.claims.SetRules(rulesOf(a))
	return func(ctx context.Context, req *runtime.Request) error {
		markJavaLoad(req)
		if req.Operation.ID == "loadTable" && req.RawPathValue("namespace") == "" {
			return noTableInRoot()
		}
		if a == nil {
			return c.checkAndAuditBody(ctx, req)
		}
		return responseError(c.authorizeRequest(ctx, req))
	}
}

// rulesOf adapts an Authorizer for package claims.
func rulesOf(a Authorizer) *claims.Rules {
	if a == nil {
		return nil
	}
	rules := &claims.Rules{Allows: adaptAuthorizer(a.Allows)}
	if patterns, ok := a.(PatternAuthorizer); ok {
		rules.AllowsAll = adaptAuthorizer(patterns.AllowsAll)
	}
	return rules
}

// adaptAuthorizer adapts an authorizer method for claims.Rules.
func adaptAuthorizer(allows func(context.Context, string, Access) (bool, error)) func(context.Context, claims.Right) (bool, error) {
	return func(ctx context.Context, r claims.Right) (bool, error) {
		allowed, err := allows(ctx, runtime.Principal(ctx), Access{Action(r.Action), string(r.Kind), r.Namespace, r.Name})
		return allowed && err == nil, authorizerOutage(err)
	}
}

// authorizerOutage returns err if it is a 5xx *runtime.Error, and otherwise nil. When the catalog
// asks about an access other than the request's own, any other error counts as a denial.
func authorizerOutage(err error) error {
	if response, ok := errors.AsType[*runtime.Error](err); ok && !isClientError(response) {
		return err
	}
	return nil
}

// accessRule describes the accesses that an operation requires.
type accessRule struct {
	// kind is the kind of object named in the path, and actions are the actions on it.
	kind    string
	actions []Action
	// fromBody, if non-nil, derives the required accesses from the request body. In that case
	// actions is only a precheck: the body is read if at least one of them is allowed.
	fromBody func(c *Catalog, ctx context.Context, req *runtime.Request, kind string) ([]Access, error)
}

var accessRules = map[string]accessRule{
	// These require no permission.
	"getConfig": {}, "getToken": {}, "signRequest": {}, "listFunctions": {}, "loadFunction": {},

	"listNamespaces":        {kindNamespace, []Action{ActionList}, nil},
	"listTables":            {kindNamespace, []Action{ActionList}, nil},
	"listViews":             {kindNamespace, []Action{ActionList}, nil},
	"createNamespace":       {kindNamespace, nil, (*Catalog).accessesToCreateNamespace},
	"loadNamespaceMetadata": {kindNamespace, []Action{ActionRead}, nil},
	"namespaceExists":       {kindNamespace, []Action{ActionRead}, nil},
	"updateProperties":      {kindNamespace, []Action{ActionWrite}, nil},
	"dropNamespace":         {kindNamespace, []Action{ActionDrop}, nil},

	"createTable":         {kindTable, []Action{ActionCreate}, (*Catalog).accessesToCreateEntry},
	"registerTable":       {kindTable, []Action{ActionCreate}, (*Catalog).accessesToCreateEntry},
	"loadTable":           {kindTable, []Action{ActionRead}, nil},
	"tableExists":         {kindTable, []Action{ActionRead}, nil},
	"loadCredentials":     {kindTable, []Action{ActionRead}, nil},
	"reportMetrics":       {kindTable, []Action{ActionRead}, nil},
	"planTableScan":       {kindTable, []Action{ActionRead}, nil},
	"fetchPlanningResult": {kindTable, []Action{ActionRead}, nil},
	"cancelPlanning":      {kindTable, []Action{ActionRead}, nil},
	"fetchScanTasks":      {kindTable, []Action{ActionRead}, nil},
	"updateTable":         {kindTable, []Action{ActionWrite, ActionCreate}, (*Catalog).accessesToCommit},
	"commitTransaction":   {kindTable, []Action{ActionWrite, ActionCreate}, (*Catalog).accessesToCommit},
	"renameTable":         {kindTable, []Action{ActionDrop}, (*Catalog).accessesToRename},
	"dropTable":           {kindTable, []Action{ActionDrop}, nil},
	"unregisterTable":     {kindTable, []Action{ActionDrop, ActionRead}, nil}, // it returns the metadata

	"createView":   {kindView, []Action{ActionCreate}, (*Catalog).accessesToCreateEntry},
	"registerView": {kindView, []Action{ActionCreate}, (*Catalog).accessesToCreateEntry},
	"loadView":     {kindView, []Action{ActionRead}, nil},
	"viewExists":   {kindView, []Action{ActionRead}, nil},
	"replaceView":  {kindView, []Action{ActionWrite}, nil},
	"renameView":   {kindView, []Action{ActionDrop}, (*Catalog).accessesToRename},
	"dropView":     {kindView, []Action{ActionDrop}, nil},
}

// authorizeRequest rejects a request that isn't allowed or whose body exceeds the limits.
func (c *Catalog) authorizeRequest(ctx context.Context, req *runtime.Request) error {
	rule, ok := accessRules[req.Operation.ID]
	if !ok {
		return fmt.Errorf("catalog: no access rule for operation %s", req.Operation.ID)
	}
	accesses, err := c.pathAccesses(req, rule.kind, rule.actions...)
	if err != nil {
		return err
	}
	switch {
	case isLookup(req.Operation.ID):
		err = c.checkLookup(ctx, req.Principal, accesses[0])
	case rule.fromBody == nil:
		err = c.checkAll(ctx, req.Principal, accesses)
	default:
		err = c.checkAny(ctx, req.Principal, accesses)
	}
	if err != nil {
		return err
	}
	if err := c.checkAndAuditBody(ctx, req); err != nil || rule.fromBody == nil {
		return err
	}
	if accesses, err = rule.fromBody(c, ctx, req, rule.kind); err != nil {
		return err
	}
	return c.checkAll(ctx, req.Principal, accesses)
}

// checkAll returns an error unless all accesses are allowed.
func (c *Catalog) checkAll(ctx context.Context, principal string, accesses []Access) error {
	for _, access := range accesses {
		if err := c.checkAny(ctx, principal, []Access{access}); err != nil {
			return err
		}
	}
	return nil
}

// checkAny returns an error unless at least one access is allowed or the list is empty.
func (c *Catalog) checkAny(ctx context.Context, principal string, accesses []Access) error {
	for _, access := range accesses {
		if allowed, err := c.authorizer.Allows(ctx, principal, access); allowed || err != nil {
			return err
		}
	}
	if len(accesses) == 0 {
		return nil
	}
	return notAuthorized(accesses[0])
}

// pathAccesses returns one access per action for the object named in the request path. A name or
// namespace that appears only in the body is left empty.
func (c *Catalog) pathAccesses(req *runtime.Request, kind string, actions ...Action) ([]Access, error) {
	var namespace entry.Levels
	var name string
	var err error
	switch {
	case strings.Contains(req.Operation.Path, "{namespace}"):
		namespace, err = c.separator.namespaceFromPath(req.RawPathValue("namespace"))
	case req.Operation.ID == "listNamespaces":
		namespace, err = c.parentFromQuery(req)
	}
	if err == nil && kind != kindNamespace {
		name, _, err = req.PathValue(kind)
	}
	accesses := make([]Access, len(actions))
	for i, action := range actions {
		accesses[i] = Access{action, kind, namespace, name}
	}
	return accesses, err
}

// parentFromQuery returns the namespace in the parent query parameter of listNamespaces.
func (c *Catalog) parentFromQuery(req *runtime.Request) (entry.Levels, error) {
	query, err := url.ParseQuery(req.HTTP().URL.RawQuery)
	if err != nil || len(query["parent"]) > 1 {
		return nil, badRequest("Query parameter parent is repeated, or the query string is malformed")
	}
	return c.separator.namespaceFromQuery(query.Get("parent"))
}

func (c *Catalog) accessesToCreateNamespace(ctx context.Context, _ *runtime.Request, kind string) ([]Access, error) {
	body, err := parseBody("create namespace request", runtime.RawBody(ctx))
	if err != nil {
		return nil, err
	}
	name, err := parseNamespaceName(body)
	return []Access{{ActionCreate, kind, name, ""}}, err
}

// accessesToCreateEntry returns the accesses needed to create or register a table or view. With
// overwrite set, registerTable can replace a table, so it also needs ActionWrite.
func (c *Catalog) accessesToCreateEntry(ctx context.Context, req *runtime.Request, kind string) ([]Access, error) {
	body, err := parseBody("request", runtime.RawBody(ctx))
	if err != nil {
		return nil, err
	}
	actions := []Action{ActionCreate}
	if body.Bool("overwrite") {
		actions = append(actions, ActionWrite)
	}
	name := body.String("name")
	if name == "" {
		body.Fail("field name: must not be empty")
	}
	if body.Err() != nil {
		return nil, body.Err()
	}
	accesses, err := c.pathAccesses(req, kind, actions...)
	for i := range accesses {
		accesses[i].Name = name
	}
	return accesses, err
}

// accessesToCommit returns one access per commit in the body: ActionCreate if the commit creates a
// table, and ActionWrite otherwise. It saves the parsed commits for the handler.
func (c *Catalog) accessesToCommit(ctx context.Context, req *runtime.Request, kind string) ([]Access, error) {
	commits, err := c.parseRequestCommits(ctx, req.Operation.ID)
	if err != nil {
		return nil, err
	}
	req.SetValue(parsedCommits{}, commits)
	accesses := make([]Access, len(commits))
	for i, commit := range commits {
		action := ActionWrite
		if commit.Creates() {
			action = ActionCreate
		}
		accesses[i] = Access{action, kind, commit.id.Namespace, commit.id.Name}
	}
	return accesses, nil
}

// accessesToRename returns the accesses needed for a rename. They include ActionRead on the old
// name, since a principal could otherwise gain read access by renaming the table.
func (c *Catalog) accessesToRename(ctx context.Context, _ *runtime.Request, kind string) ([]Access, error) {
	body, err := parseBody("rename request", runtime.RawBody(ctx))
	if err != nil {
		return nil, err
	}
	from, to, err := parseRenameNames(body)
	return []Access{
		{ActionDrop, kind, from.Namespace, from.Name},
		{ActionRead, kind, from.Namespace, from.Name},
		{ActionCreate, kind, to.Namespace, to.Name},
	}, err
}
