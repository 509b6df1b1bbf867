package httpmsg

import "net/http"

// Field is a header, cookie or query parameter. runtime.RequestField is converted to it, so their
// fields must match.
type Field struct {
	// In is "header", "cookie" or "query".
	In   string
	Name string
}

// Values returns the field's values in r.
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
