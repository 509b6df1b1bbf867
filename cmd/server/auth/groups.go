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

// Groups returns the groups in the token of a request that has passed [Auth.Authenticate]. Two tokens of one principal may
// have different groups. The result must not be changed.
func Groups(ctx context.Context) []string {
	groups, _ := ctx.Value(groupsKey{}).([]string)
	return groups
}

// claimSet has the claims of a token, or the members of an object in them.
type claimSet map[string]json.RawMessage

// find returns a claim, or nil. A dot is part of a name, as in https://example.com/groups, or selects a member, as in
// realm_access.roles. Longer names have precedence.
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

// groups returns the texts and numbers in a claim, which is a list or a single value. It does not split a text, because the
// group "former admins" must not get the rights of "admins". Only OAuth's scopes are separated by spaces.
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
