package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/onceberg/onceberg/cmd/server/internal/reload"
	"github.com/onceberg/onceberg/cmd/server/settings"
)

// file has the parsed content of a file that a setting names. If a reload fails, it keeps the previous content.
type file[T any] struct{ content atomic.Pointer[T] }

func (f *file[T]) get() T { return *f.content.Load() }

// format describes one kind of file.
type format[T any] struct {
	parse func(content []byte) (T, error)
	// dropTruncated returns the content without its last entry, and true, if this entry may be incomplete.
	dropTruncated func(previous, content []byte) ([]byte, bool)
	// warning describes content that is valid but probably not intended, or returns an empty text. Optional.
	warning func(T) string
}

// openFile reads the file at path, and adds it to the files that a reloads. key is the name of the setting.
func openFile[T any](a *Auth, key, path string, format format[T]) (*file[T], error) {
	f, log := new(file[T]), a.log.With(slog.String("key", key), slog.String("file", path))
	var lastComplete []byte
	source, err := reload.Open(key, func(contents [][]byte, mayBeTruncated bool) error {
		parsed, err := format.parse(contents[0])
		truncated := false
		if err == nil && mayBeTruncated {
			var rest []byte
			if rest, truncated = format.dropTruncated(lastComplete, contents[0]); truncated {
				log.Error("the last entry of the file may be incomplete, and has no effect; if it is complete, add the line '# end' after it")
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

// credentialsFormat returns the format of a file with tokens or clients. An empty file is valid: it revokes all credentials.
// But its content may also have been lost.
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
			return "rules for groups have no effect: they need auth.type oidc and auth.oidc.groups-claim"
		}
		return ""
	}}
}

// Reload reads all files again, and lets the cached keys of the OpenID issuer expire. The error names the
// files that are not valid; their previous content stays in effect.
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

// Watch applies changes of the files after about two seconds, until ctx is done. It logs invalid files; their previous
// content stays in effect.
func (a *Auth) Watch(ctx context.Context) { reload.Watch(ctx, a.log, a.sources...) }
