package metadata

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
)

// maxLocationBytes lets a catalog store each location in an indexed column.
const maxLocationBytes = 1024

// Location returns the directory in which new tables and views are created.
func (w *Warehouse) Location() string { return w.areas[0].location() }

// NewLocation returns a default location for [CreateTable] or [CreateView]. It doesn't include the
// table or view name, which can change.
func (w *Warehouse) NewLocation() string { return newDirIn(w.Location()) }

// NewLocationIn is like [Warehouse.NewLocation], but honors a namespace's "location" property if it
// is not empty.
//
// If a stored namespace has a location that [Warehouse.CheckNamespaceLocation] rejects,
// NewLocationIn logs a warning with slog and falls back to NewLocation, so the namespace remains
// usable.
func (w *Warehouse) NewLocationIn(namespaceLocation string) string {
	if namespaceLocation == "" {
		return w.NewLocation()
	}
	if err := w.CheckNamespaceLocation(namespaceLocation); err != nil {
		slog.Warn("namespace location is not allowed; using the default directory for its new tables and views", slog.Any("cause", err))
		return w.NewLocation()
	}
	return newDirIn(namespaceLocation)
}

// CheckNamespaceLocation returns a 400 error if the warehouse cannot store tables under location.
// Call it before saving a new value for a namespace's "location" property. An empty location means
// the default directory.
func (w *Warehouse) CheckNamespaceLocation(location string) error {
	if location == "" {
		return nil
	}
	firstFile := newDirIn(location) + "/metadata/00000-" + uuid.Nil.String() + ".gz.metadata.json"
	_, name, err := w.findArea(firstFile)
	if err == nil {
		err = checkPortable(name)
	}
	if err == nil && dotSegment.MatchString(location) { // nameOf strips these segments on disk
		err = errDotSegment
	}
	if err != nil {
		return w.locationError(`The "location" property of a namespace`, location, err)
	}
	return nil
}

func newDirIn(parent string) string {
	return strings.TrimRight(parent, "/") + "/" + uuid.NewString()
}

// locate returns the area that contains a file, and the file's name within it. Errors are 400s.
func (w *Warehouse) locate(location string) (storageArea, string, error) {
	area, name, err := w.findArea(location)
	if err != nil {
		return nil, "", w.locationError("A location", location, err)
	}
	return area, name, nil
}

// locateDir is like locate for a table or view location, which may end with a slash.
func (w *Warehouse) locateDir(location string) (storageArea, string, error) {
	return w.locate(strings.TrimRight(location, "/"))
}

var (
	errOutside    = errors.New("is outside the warehouse")
	errDotSegment = errors.New(`must not contain a "." or ".." segment`)
)

// findArea returns the innermost area that contains location, and the name within that area. The
// error is a reason to pass to locationError.
func (w *Warehouse) findArea(location string) (area storageArea, name string, _ error) {
	for _, candidate := range w.areas {
		relative := candidate.nameOf(location)
		if relative == "" {
			continue
		}
		if area == nil || len(relative) < len(name) {
			area = candidate
			name = relative
		}
	}
	switch {
	case area == nil:
		return nil, "", errOutside
	case len(location) > maxLocationBytes:
		return nil, "", fmt.Errorf("must not exceed %d bytes, including the metadata file name", maxLocationBytes)
	case strings.Contains(location, "\x00"), !utf8.ValidString(location):
		return nil, "", errors.New("must be valid UTF-8 without NUL characters")
	}
	return area, name, area.checkName(name)
}

// locationError returns the 400 for a rejected location. The message begins with subject.
func (w *Warehouse) locationError(subject, location string, reason error) error {
	var allowed []string
	for _, area := range w.areas {
		allowed = append(allowed, strings.TrimPrefix(area.location(), "file://"))
	}
	rule := "must be below " + strings.Join(allowed, " or ")
	if !errors.Is(reason, errOutside) {
		rule += ", and " + reason.Error()
	}
	return runtime.Errorf(http.StatusBadRequest, "", "%s %s: %.200q", subject, rule, maskSecrets(location))
}

var passwordInLocation = regexp.MustCompile(`^(\w+://[^/:]*:).*@`)

// maskSecrets hides a location's password and query. Hadoop locations can contain an access key,
// and Azure locations a signature.
func maskSecrets(location string) string {
	location = passwordInLocation.ReplaceAllString(location, "${1}xxxxx@")
	start, _, hasQuery := strings.Cut(location, "?")
	if hasQuery {
		return start + "?xxxxx"
	}
	return location
}

// dotSegment matches "." and ".." segments, including escaped forms that a client or gateway may
// decode.
var dotSegment = regexp.MustCompile(`(?i)(^|/|%2f|%5c)(\.|%2e){1,2}($|/|%2f|%5c)`)

// checkPortable rejects a relative path that wouldn't name the same file in every engine and store.
// PyIceberg truncates a location at "#" or "?", so all of a table's files would overwrite each
// other, and some stores treat a backslash as a slash or resolve "..". A percent sign is an
// ordinary character, as it is in Java's and Python's FileIO.
func checkPortable(path string) error {
	switch {
	case strings.ContainsAny(path, `#?\`), strings.ContainsFunc(path, unicode.IsControl):
		return errors.New(`must not contain "#", "?", a backslash or a control character`)
	case slices.Contains(strings.Split(path, "/"), ""):
		return errors.New("must not contain an empty segment")
	case dotSegment.MatchString(path):
		return errDotSegment
	}
	return nil
}
