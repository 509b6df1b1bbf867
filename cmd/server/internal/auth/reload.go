package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/internal/settings"
)

// file holds the parsed content of a reloadable file. A failed reload leaves it unchanged.
type file[T any] struct{ content atomic.Pointer[T] }

func (f *file[T]) get() T { return *f.content.Load() }

// format describes how to parse one kind of file.
type format[T any] struct {
	parse func(content []byte) (T, error)
	// dropTruncated removes the last entry if it may be incomplete, and reports whether it did.
	dropTruncated func(previous, content []byte) ([]byte, bool)
	// warning, if set, describes content that is valid but probably unintended, or returns "".
	warning func(T) string
}

// openFile loads the file at path and registers it with a for reloading. key is the name of the
// setting that refers to the file.
func openFile[T any](a *Auth, key, path string, format format[T]) (*file[T], error) {
	f, log := new(file[T]), a.log.With(slog.String("key", key), slog.String("file", path))
	var lastComplete []byte
	source, err := reload.Open(key, func(contents [][]byte, mayBeTruncated bool) error {
		parsed, err := format.parse(contents[0])
		truncated := false
		if err == nil && mayBeTruncated {
			var rest []byte
			if rest, truncated = format.dropTruncated(lastComplete, contents[0]); truncated {
				log.Error("ignoring the last entry in the file because it may be truncated; if it is complete, add the line '# end' after it")
				parsed, err = format.parse(rest)
			}
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if !truncated {
			lastComplete = contents[0]
		}
		f.content.Store(&parsed)
		if format.warning != nil && format.warning(parsed) != "" {
			log.Warn(format.warning(parsed))
		}
		return nil
	}, path)
	a.sources = append(a.sources, source)
	return f, err
}

// credentialsFormat returns the format of a token or client file. An empty file is valid and
// revokes all credentials, but it gets a warning because the content may have been lost by
// accident.
func credentialsFormat[M ~map[K]V, K comparable, V any](parse func([]byte) (M, error)) format[M] {
	return format[M]{parse, dropTruncatedLine, func(credentials M) string {
		if len(credentials) == 0 {
			return "the file contains no credentials"
		}
		return ""
	}}
}

func rulesFormat(s settings.Auth) format[*Rules] {
	return format[*Rules]{ParseRules, ruleHistory{}.dropTruncatedRule, func(r *Rules) string {
		if len(r.byGroup) > 0 && (s.Type != settings.AuthOIDC || s.GroupsClaim == "") {
			return "group rules have no effect without auth.type oidc and auth.oidc.groups-claim"
		}
		return ""
	}}
}

// Reload rereads all files and expires the cached OpenID keys. The error names any invalid files,
// whose previous content stays in effect.
func (a *Auth) Reload() error {
	var problems []error
	if a.openID != nil {
		problems = append(problems, a.openID.keys.expire())
	}
	for _, source := range a.sources {
		problems = append(problems, source.Reload())
	}
	return errors.Join(problems...)
}

// Watch reloads files about two seconds after they change, until ctx is done. An invalid file is
// logged, and its previous content stays in effect.
func (a *Auth) Watch(ctx context.Context) { reload.Watch(ctx, a.log, a.sources...) }
