package httpmsg

import "net/http"

// Field is a header, a cookie, or an entry of the query. runtime.RequestField converts to it, so both need the same fields.
type Field struct {
	// In is "header", "cookie" or "query".
	In   string
	Name string
}

// Values returns the values of the field in a request.
func (f Field) Values(r *http.Request) (values []string) {
	switch f.In {
	case "query":
		return r.URL.Query()[f.Name]
	case "cookie":
		for _, cookie := range r.CookiesNamed(f.Name) {
			values = append(values, cookie.Value)
		}
		return values
	}
	return r.Header.Values(f.Name)
}
