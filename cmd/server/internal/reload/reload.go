// Package reload loads files again when their content changes.
//
// It compares the content, once a second. Notifications and time stamps would miss changes: Kubernetes replaces a link to a
// folder above the file, network disks send no notifications, and some tools keep the time and the size.
package reload

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const interval = time.Second

// These limit the number of intervals for which a changed file waits.
const (
	// maxWaitForOthers applies while other files change.
	maxWaitForOthers = 3
	// maxWaitForWriter applies while the file is open for writing. It may stay open, and a revocation must take effect.
	maxWaitForWriter = 30
)

// Load applies the contents of a source's files, or returns an error and keeps the previous contents in effect. If mayBeCut
// is true, a file may have been written in place, so a writer that has failed may have left only its beginning.
type Load func(contents [][]byte, mayBeTruncated bool) error

// Source is one or more files that are only valid together. It is safe for concurrent use.
type Source struct {
	key   string
	paths []string
	load  Load

	mu   sync.Mutex
	seen snapshot
	// pending is true if seen was not loaded yet. It has then been the same for age intervals.
	pending bool
	age     int
	inPlace bool
}

// Open loads the files for the first time. key is the name of their setting, for errors and the log.
func Open(key string, load Load, paths ...string) (*Source, error) {
	s := &Source{key: key, paths: paths, load: load}
	return s, s.Reload()
}

// Reload loads the files at once. The caller knows that they are complete.
func (s *Source) Reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen = readFiles(s.paths)
	return s.loadSeen(false)
}

func (s *Source) loadSeen(mayBeTruncated bool) error {
	s.pending = false
	err := s.seen.err
	if err == nil {
		err = s.load(s.seen.contents, mayBeTruncated)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.key, err)
	}
	return nil
}

// Watch loads each source that has changed and then stayed the same for a second, until ctx is done. Sources that change
// together are loaded together. It logs each result once.
func Watch(ctx context.Context, log *slog.Logger, sources ...*Source) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		changing := false
		for _, s := range sources {
			changing = s.poll() || changing
		}
		for _, s := range sources {
			s.loadIfStable(ctx, log, changing)
		}
	}
}

// poll reads the files and reports whether they have changed.
func (s *Source) poll() bool {
	if slices.ContainsFunc(s.paths, isStream) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.seen
	s.seen = readFiles(s.paths)
	if s.seen.hasSameContents(previous) {
		s.age++
		// A rename confirms that the content is complete.
		if s.inPlace && !s.seen.sharesFileWith(previous) {
			s.pending, s.inPlace = true, false
		}
		return false
	}
	// After a failed read, it is unknown whether the file was renamed.
	s.pending, s.age, s.inPlace = true, 0, previous.err != nil || s.seen.sharesFileWith(previous)
	return true
}

func (s *Source) loadIfStable(ctx context.Context, log *slog.Logger, othersChanging bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.pending || s.age == 0 || othersChanging && s.age < maxWaitForOthers {
		return
	}
	isOpen := slices.ContainsFunc(s.paths, isOpenForWriting)
	if isOpen && s.age < maxWaitForWriter {
		return
	}
	if !readFiles(s.paths).hasSameContents(s.seen) { // a writer has finished since poll
		return
	}
	if err := s.loadSeen(s.inPlace || isOpen); err != nil {
		log.ErrorContext(ctx, "a changed file is not valid; its previous content stays in effect", slog.Any("error", err))
		return
	}
	log.InfoContext(ctx, "loaded a changed file", slog.String("key", s.key))
}
