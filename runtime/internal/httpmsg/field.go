package httpmsg

import "net/http"

// Field is a header, a cookie, or an entry of the query. It has the fields of runtime.RequestField.
type Field struct {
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
