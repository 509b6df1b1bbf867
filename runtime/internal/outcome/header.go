package outcome

import (
	"net/http"
	"slices"
)

// transportHeaders describe one transmission of a response.
var transportHeaders = []string{"Connection", "Content-Encoding", "Content-Length", "Date", "Keep-Alive", "Trailer", "Transfer-Encoding", "Upgrade"}

// WholeHeader returns the headers that were set behind the guard. preset holds those that middleware
// set ahead of it, and will set again for a replay.
func WholeHeader(header, preset http.Header) http.Header {
	whole := http.Header{}
	for name, values := range header {
		switch canonical := http.CanonicalHeaderKey(name); {
		case canonical == NoteHeader || slices.Contains(transportHeaders, canonical):
		case canonical == "Set-Cookie":
			for _, value := range values {
				if !slices.Contains(preset[name], value) {
					whole.Add(name, value)
				}
			}
		case slices.Contains(replayedHeaders, name) || !slices.Equal(values, preset[name]):
			whole[name] = slices.Clone(values)
		}
	}
	return whole
}

// RemoveDigests removes the headers that hold a hash of the body. header may be nil.
func RemoveDigests(header http.Header) {
	for _, name := range []string{"Content-Digest", "Content-Md5", "Digest", "Repr-Digest"} {
		delete(header, name)
	}
}

// DeletesCookies reports whether header has cookies, and only deletes them.
func DeletesCookies(header http.Header) bool {
	return header["Set-Cookie"] != nil && !slices.ContainsFunc(header["Set-Cookie"], func(line string) bool {
		cookie, err := http.ParseSetCookie(line)
		return err != nil || cookie.Value != ""
	})
}
