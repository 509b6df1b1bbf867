package entry

import (
	"net/http"
	"strings"
)

// Copy is a copy of a request that a server receives in place of the original.
//
// Routers and handlers record results in their request, and their callers depend on that: net/http
// removes the temporary files of the original's MultipartForm, and logging middleware reads its
// Pattern. Code that passes on a copy therefore calls
//
//	defer entry.Track(original, copied).CopyBack()
type Copy struct {
	original, copied *http.Request
	before           http.Request
}

// Track records the state of copied before a server receives it. Both requests may be the same.
func Track(original, copied *http.Request) Copy {
	return Copy{original: original, copied: copied, before: *copied}
}

// CopyBack applies the server's changes to the original. It writes only the fields that the server
// has written, because other goroutines may be reading the rest. A handler that outlives a timeout
// middleware doesn't interfere, since that middleware gives it yet another copy.
func (c Copy) CopyBack() {
	to, before, after := c.original, &c.before, c.copied
	if to == after {
		return
	}
	copyChange(&to.Method, before.Method, after.Method)
	copyChange(&to.URL, before.URL, after.URL)
	copyChange(&to.RequestURI, before.RequestURI, after.RequestURI)
	copyChange(&to.Host, before.Host, after.Host)
	copyChange(&to.RemoteAddr, before.RemoteAddr, after.RemoteAddr)
	copyChange(&to.MultipartForm, before.MultipartForm, after.MultipartForm)
	if before.Form == nil && after.Form != nil {
		to.Form = after.Form
	}
	if before.PostForm == nil && after.PostForm != nil {
		to.PostForm = after.PostForm
	}
	copyChange(&to.Pattern, before.Pattern, after.Pattern)
	// The path values of an outer router are shared with its own request, which another goroutine
	// may be reading.
	if before.Pattern == "" {
		copyPathValues(to, after)
	}
}

func copyChange[T comparable](to *T, before, after T) {
	if after != before {
		*to = after
	}
}

// copyPathValues copies the values of the wildcards in an http.ServeMux pattern.
func copyPathValues(to, from *http.Request) {
	for segment := range strings.SplitSeq(from.Pattern, "/") {
		if strings.HasPrefix(segment, "{") {
			name := strings.Trim(segment, "{.}")
			to.SetPathValue(name, from.PathValue(name))
		}
	}
}

// ServeAndRemoveUploads serves one run of a guarded operation, and then removes the temporary files
// of a form that the server has parsed. The guard may run the operation again, so the form can't be
// copied back for net/http to remove.
func ServeAndRemoveUploads(server http.Handler, w http.ResponseWriter, r *http.Request) {
	earlier := r.MultipartForm
	defer func() {
		if form := r.MultipartForm; form != nil && form != earlier {
			_ = form.RemoveAll() // net/http ignores this error too
		}
	}()
	server.ServeHTTP(w, r)
}
