package rest

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
)

// WithLocation adds a location under Target.BaseLocation to a request that creates a table or view
// without one.
//
// Each object gets a unique directory, because a renamed table keeps the directory of its old name.
// Requests with the same key and body get the same directory, because a retry must be identical to
// its first attempt.
func (s *Client) WithLocation(q Request, o SendOptions) Request {
	if s.Target.BaseLocation == "" {
		return q
	}
	op, text := q.Operation(), q.EncodedBody()
	body, _ := DecodeJSON(text).(map[string]any)
	if op == nil || op.ID != "createTable" && op.ID != "createView" || body == nil || body["location"] != nil {
		return q
	}
	key := cmp.Or(strings.ToLower(strings.Join(o.Keys, "")), rand.Text())
	hash := sha256.Sum256(append(text, key+q.Path...))
	body["location"] = fmt.Sprintf("%s/conform-%x", strings.TrimRight(s.Target.BaseLocation, "/"), hash[:8])
	q.Body = body
	return q
}
