package subrequest

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// GetNearest tries the GET operations up the request's path until it finds one that the server
// implements.
func (s *Sender) GetNearest(hasData bool) (found Response) {
	p := s.Position
	isCatalog := p.Entry != nil
	point := cmp.Or(p.Entry, p.StatusEntry)
	if point == nil {
		return Response{}
	}
	if !isCatalog && !hasData { // other APIs get a subrequest only to protect data
		return Response{}
	}

	for _, path := range s.pathsUp(point.Request, isCatalog) {
		if isCatalog {
			found = s.Get(path)
		} else {
			found = s.send(call{p.Inner, point, forStatus, path})
		}
		if found.ShowsRights() || found.Result == verdict.ReadMissing {
			return found
		}
	}
	return Response{}
}

// pathsUp returns the escaped paths of the GET operations up a request's path, nearest first and
// relative to the prefix. For non-catalog APIs, see iceberg.ObjectsUp.
func (s *Sender) pathsUp(received *http.Request, isCatalog bool) (paths []string) {
	own := s.Operation.Iceberg.Path
	_, segments, ok := pathmatch.SplitBefore(s.Operation.Iceberg.Path, received.URL)
	if !ok {
		return nil
	}
	parameters, _ := pathmatch.ParametersIn(strings.Split(own, "/")[1:], segments)
	var values []string
	for _, parameter := range parameters {
		values = append(values, parameter.Raw)
	}
	// An application may serve Iceberg's loads itself and register only its extensions with the
	// guard.
	base := strings.TrimSuffix(s.Operation.Path, own)
	served := s.Server.Routes.PathsOfGET()
	templates := iceberg.PathsUp(own)
	if !isCatalog {
		templates = iceberg.ObjectsUp(s.Operation.Method, own)
	}
	for _, template := range templates {
		isSame := func(path string) bool { return iceberg.IsSamePath(path, base+template) }
		if slices.ContainsFunc(served, isSame) || slices.ContainsFunc(s.Server.IcebergPaths, isSame) {
			paths = append(paths, iceberg.Fill(template, values))
		}
	}
	return paths
}
