package faulty

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
)

// This file contains behaviors that span several requests or depend on the catalog's state.

func succeed(*call) *response { return jsonResponse("{}") }

func pretendCommit(c *call) *response { return c.send("GET", c.URL.EscapedPath(), "") }

func hasNoQuery(c *call) bool { return c.URL.RawQuery == "" }

func (c *call) load(path string) members {
	return object(decode(string(c.send("GET", path, "").body))["metadata"])
}

// objectPath returns the path of an identifier. The kind is "tables" or "views".
func objectPath(kind string, identifier any) string {
	var levels []string
	for _, level := range list(object(identifier)["namespace"]) {
		levels = append(levels, url.PathEscape(fmt.Sprint(level)))
	}
	return fmt.Sprintf("/v1/namespaces/%s/%s/%s", strings.Join(levels, "%1F"), kind, url.PathEscape(fmt.Sprint(object(identifier)["name"])))
}

// inRace applies b to all but the first of the requests in a race. It identifies them by
// User-Agent, so machine speed doesn't matter. TestRacesOverlap checks that they really overlap.
func inRace(b behaviour) behaviour {
	return when(func(c *call) bool { return isInRace(c) && !strings.HasSuffix(c.UserAgent(), " 1)") }, b)
}

func isInRace(c *call) bool { return strings.Contains(c.UserAgent(), "concurrent request") }

// subject returns the path of the object that a call concerns, or "" for other calls.
type subject func(*call) string

// afterwards applies b to calls whose subject was also the subject of an earlier call.
func afterwards(earlier, later subject, b behaviour) behaviour {
	var seen sync.Map
	return when(func(c *call) bool {
		_, found := seen.Load(later(c))
		seen.Store(earlier(c), true)
		return found && later(c) != ""
	}, b)
}

func pathOf(operations ...string) subject {
	return func(c *call) string {
		if !slices.Contains(operations, c.operation) {
			return ""
		}
		return c.URL.EscapedPath()
	}
}

// renamed returns the "source" or "destination" of a rename.
func renamed(member string) subject {
	return func(c *call) string {
		if c.body[member] == nil {
			return ""
		}
		return objectPath(path.Base(path.Dir(c.URL.Path)), c.body[member])
	}
}

func stagedNamespace(c *call) string {
	if staged, _ := c.body["stage-create"].(bool); !staged {
		return ""
	}
	return path.Dir(c.URL.EscapedPath())
}

// destroyRenamed drops a renamed object if a new one gets its old name.
func destroyRenamed() behaviour {
	var newPaths sync.Map
	return on("rename.*|createTable|createView", func(c *call) *response {
		a := c.forward()
		if a.status == 204 {
			newPaths.Store(renamed("source")(c), renamed("destination")(c))
		} else if victim, found := newPaths.Load(fmt.Sprint(c.URL.EscapedPath(), "/", c.body["name"])); found && a.status == 200 {
			c.send("DELETE", victim.(string), "")
		}
		return a
	})
}

func dropByPrefix(c *call) *response {
	a, dir := c.forward(), path.Dir(c.URL.EscapedPath())
	for _, id := range list(decode(string(c.send("GET", dir, "").body))["identifiers"]) {
		if other := objectPath(path.Base(dir), id); strings.HasPrefix(other, c.URL.EscapedPath()) {
			c.send("DELETE", other, "")
		}
	}
	return a
}

func onUsedSequenceNumber(b behaviour) behaviour {
	return func(c *call) *response {
		if a := c.forward(); a.status != 409 || !bytes.Contains(a.body, []byte("sequence number")) {
			return a
		}
		return b(c)
	}
}

// acceptUsedSequenceNumbers stores the loser of a race under a high sequence number, but reports
// the number that it sent.
func acceptUsedSequenceNumbers() behaviour {
	return firstOf(
		containing("add-snapshot", inRace(onUsedSequenceNumber(rewrite(`"sequence-number":`, `"sequence-number":7777`)))),
		on("loadTable", rewriteResponse(`"sequence-number":7777`, `"sequence-number":`)))
}

func hasOldVersion(c *call) bool {
	return slices.ContainsFunc(list(c.load(c.URL.EscapedPath())["versions"]), func(version any) bool {
		millis, _ := strconv.ParseInt(fmt.Sprint(object(version)["timestamp-ms"]), 10, 64)
		return time.Since(time.UnixMilli(millis)) > time.Minute
	})
}

func removesAllProperties(c *call) bool {
	return slices.ContainsFunc(list(c.body["updates"]), func(update any) bool {
		removals := list(object(update)["removals"])
		return removals != nil && len(removals) >= len(object(c.load(c.URL.EscapedPath())["properties"]))
	})
}

func shareETag(c *call) *response {
	if a := c.send("GET", c.URL.EscapedPath()+"?snapshots=refs", ""); a.status == 304 {
		return a
	}
	return nil
}

func keepOldStatistics() behaviour {
	var replaced sync.Map
	return firstOf(
		containing(`"set-statistics"`, editRequest(func(c *call) {
			if old := list(c.load(c.URL.EscapedPath())["statistics"]); len(old) > 0 {
				replaced.Store(c.URL.Path, encode(old[0]))
			}
		})),
		on("loadTable", func(c *call) *response {
			if old, found := replaced.Load(c.URL.Path); found {
				return rewriteResponse(`"statistics":\[\{`, fmt.Sprintf(`"statistics":[%s,{`, old))(c)
			}
			return nil
		}))
}

func keepLastChanges(c *call) {
	last := members{}
	for _, change := range list(c.body["table-changes"]) {
		last[encode(object(change)["identifier"])] = change
	}
	c.body["table-changes"] = slices.Collect(maps.Values(last))
}

// deleteMetadataEarly makes the first table of a rejected transaction unreadable if that table
// deletes old metadata files.
func deleteMetadataEarly(c *call) *response {
	a := c.forward()
	if changes := list(c.body["table-changes"]); a.status >= 400 && len(changes) > 0 {
		first := objectPath("tables", object(changes[0])["identifier"])
		if object(c.load(first)["properties"])["write.metadata.delete-after-commit.enabled"] == "true" {
			c.send("DELETE", first, "")
		}
	}
	return a
}

// editList returns the catalog's complete list, with its entries modified by edit.
func editList(c *call, edit func(body members, entries []any) []any) *response {
	query := c.URL.Query()
	query.Del("pageToken")
	query.Del("pageSize")
	a := c.send("GET", c.URL.EscapedPath()+"?"+query.Encode(), "")
	body := decode(string(a.body))
	for _, member := range []string{"namespaces", "identifiers"} {
		if entries := list(body[member]); entries != nil {
			body[member] = edit(body, entries)
		}
	}
	a.body = []byte(encode(body))
	return a
}

func endListsAt100(c *call) *response {
	return editList(c, func(_ members, entries []any) []any { return entries[:min(len(entries), 100)] })
}

func paginateByPosition(c *call) *response {
	start, _ := strconv.Atoi(c.URL.Query().Get("pageToken"))
	return editList(c, func(body members, entries []any) []any {
		if start+2 < len(entries) {
			body["next-page-token"] = strconv.Itoa(start + 2)
		}
		return entries[min(start, len(entries)):min(start+2, len(entries))]
	})
}

// cacheLoads caches the first response to each load forever, separately for each node.
func cacheLoads(node func(*call) string) behaviour {
	var cache sync.Map
	return on("loadTable|loadView", func(c *call) *response {
		a := c.forward()
		if a.status != 200 {
			return a
		}
		body, _ := cache.LoadOrStore(node(c)+c.URL.Path, string(a.body))
		return jsonResponse(body.(string))
	})
}

// cachePerConnection simulates one node per connection, each of which invalidates its cache only
// after its own changes.
func cachePerConnection() behaviour {
	var changes sync.Map
	return firstOf(
		when(func(c *call) bool { return isMutation(c.Request) }, editRequest(func(c *call) { changes.Store(c.RemoteAddr, uuid.NewString()) })),
		cacheLoads(func(c *call) string {
			last, _ := changes.Load(c.RemoteAddr)
			return fmt.Sprint(c.RemoteAddr, last)
		}))
}

// mergeLevels rejects a namespace if another one exists whose levels spell the same text.
func mergeLevels() behaviour {
	var paths sync.Map // by the levels without separators
	return on("createNamespace", func(c *call) *response {
		levels := strings.Fields(strings.Trim(fmt.Sprint(c.body["namespace"]), "[]"))
		other, found := paths.Swap(strings.Join(levels, ""), "/v1/namespaces/"+strings.Join(levels, "%1F"))
		if found && c.send("GET", other.(string), "").status == 200 {
			return respond(409)(c)
		}
		return nil
	})
}
