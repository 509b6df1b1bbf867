// Package reload reloads files when their content changes. [Open] loads them, and [Watch] keeps
// them current.
//
// It polls the content once a second, because file notifications and timestamps would miss changes:
// Kubernetes swaps a symlink to a parent directory, network file systems send no notifications, and
// some tools preserve the modification time and size.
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

// Limits on how many polling intervals a changed file waits before it is loaded.
const (
	// maxWaitForOthers applies while other files are still changing.
	maxWaitForOthers = 3
	// maxWaitForWriter applies while the file is open for writing. It may never be closed, and
	// revocations must take effect eventually.
	maxWaitForWriter = 30
)

// Load applies the contents of a source's files, or returns an error and leaves the previous
// contents in effect. mayBeTruncated means that a file may have been written in place, so a failed
// writer could have left only part of it.
type Load func(contents [][]byte, mayBeTruncated bool) error

// Source is one or more files that must be loaded together. It is safe for concurrent use.
type Source struct {
	key   string
	paths []string
	load  Load

	mu   sync.Mutex
	seen snapshot
	// pending means that seen has not been loaded yet. age counts the intervals for which it has
	// been unchanged.
	pending bool
	age     int
	inPlace bool
}

// Open loads the files for the first time. key names their setting in errors and logs.
func Open(key string, load Load, paths ...string) (*Source, error) {
	s := &Source{key: key, paths: paths, load: load}
	return s, s.Reload()
}

// Reload loads the files immediately, trusting the caller that they are complete.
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

// Watch reloads each source once it has changed and then been stable for a second, until ctx is
// done. Sources that change together are loaded together. Each result is logged once.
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

// poll reads the files and reports whether they changed.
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
	// After a failed read, there is no way to tell whether the file was renamed into place.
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
	// A writer may have finished since the last poll.
	if !readFiles(s.paths).hasSameContents(s.seen) {
		return
	}
	if err := s.loadSeen(s.inPlace || isOpen); err != nil {
		log.ErrorContext(ctx, "a changed file is invalid; its previous content stays in effect", slog.Any("error", err))
		return
	}
	log.InfoContext(ctx, "loaded a changed file", slog.String("key", s.key))
}
