package auth

import (
	"context"
	"encoding/json"
	"strings"
)

type groupsKey struct{}

func withGroups(ctx context.Context, groups []string) context.Context {
	return context.WithValue(ctx, groupsKey{}, groups)
}

// Groups returns the groups in the token of a request that has passed [Auth.Authenticate]. Two
// tokens for the same principal may list different groups. The caller must not modify the result.
func Groups(ctx context.Context) []string {
	groups, _ := ctx.Value(groupsKey{}).([]string)
	return groups
}

// claimSet holds a token's claims, or the fields of an object nested in them.
type claimSet map[string]json.RawMessage

// find returns the claim at path, or nil. A dot can be part of a name, as in
// https://example.com/groups, or select a nested field, as in realm_access.roles. Longer names take
// precedence.
func (c claimSet) find(path string) json.RawMessage {
	if value, ok := c[path]; ok && path != "" {
		return value
	}
	for dot := strings.LastIndex(path, "."); dot > 0; dot = strings.LastIndex(path[:dot], ".") {
		var nested claimSet
		if json.Unmarshal(c[path[:dot]], &nested) != nil {
			continue
		}
		if value := nested.find(path[dot+1:]); value != nil {
			return value
		}
	}
	return nil
}

// groups returns the strings and numbers in a claim, which may be a list or a single value. Strings
// are not split at spaces, because the group "former admins" must not get the permissions of
// "admins". The exception is OAuth scopes, which are space-separated by definition.
func (c claimSet) groups(path string) (groups []string) {
	claim := c.find(path)
	var text string
	if (path == "scope" || path == "scp") && json.Unmarshal(claim, &text) == nil {
		return strings.Fields(text)
	}
	var items []json.RawMessage
	if json.Unmarshal(claim, &items) != nil {
		items = []json.RawMessage{claim}
	}
	for _, item := range items {
		var name string
		if json.Unmarshal(item, &name) != nil && json.Unmarshal(item, new(json.Number)) == nil {
			name = string(item)
		}
		if name != "" {
			groups = append(groups, name)
		}
	}
	return groups
}
