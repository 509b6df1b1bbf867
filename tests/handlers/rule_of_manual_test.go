package handlers

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/onceberg/onceberg/runtime"
)

// protectHR lets only Alice use the hr namespace and its descendants.
func protectHR(_ context.Context, req *runtime.Request) error {
	if req.Principal == "alice" {
		return nil
	}
	namespaces, err := namespacesOf(req)
	if err != nil {
		return err
	}
	for _, levels := range namespaces {
		if len(levels) > 0 && levels[0] == "hr" {
			return runtime.Errorf(http.StatusForbidden, "", "%s may not use hr", req.Principal)
		}
	}
	return nil
}

// namespacesOf returns all namespaces that a request uses. An error rejects the request.
func namespacesOf(req *runtime.Request) ([][]string, error) {
	inPath, err := req.NamespaceLevels()
	if err != nil {
		return nil, err
	}
	switch req.Operation.ID {
	case "getConfig", "getToken":
		return nil, nil
	case "listNamespaces":
		parent, err := req.ParentLevels()
		return [][]string{parent}, err
	case "createNamespace", "renameTable", "renameView", "updateTable", "replaceView", "commitTransaction":
		inBody, err := namespacesInBody(req)
		return append(inBody, inPath), err
	case "registerTable", "registerView":
		return nil, runtime.Errorf(http.StatusForbidden, "", "Only alice may register metadata files, which could belong to hr")
	}
	if inPath == nil {
		return nil, runtime.Errorf(http.StatusForbidden, "", "Cannot determine which namespaces %s uses", req.Operation.ID)
	}
	return [][]string{inPath}, nil
}

func namespacesInBody(req *runtime.Request) ([][]string, error) {
	type identifier struct{ Namespace []string }
	var names struct {
		Namespace                       []string
		Identifier, Source, Destination identifier

		Changes []struct{ Identifier identifier } `json:"table-changes"`
	}
	body, err := req.Body()
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(body, &names); err != nil {
		return nil, runtime.Errorf(http.StatusBadRequest, "", "Invalid body: %v", err)
	}
	all := [][]string{names.Namespace, names.Identifier.Namespace, names.Source.Namespace, names.Destination.Namespace}
	for _, change := range names.Changes {
		all = append(all, change.Identifier.Namespace)
	}
	return all, nil
}
