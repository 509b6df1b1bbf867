package testdb

import "testing"

// RemoveStaleDirs deletes the directories left behind by processes that no longer exist.
func RemoveStaleDirs() { removeStaleDirs() }

// ErrMissingProgram returns the error for a binary that is not installed.
func ErrMissingProgram(s *Server) error {
	_, err := s.kind.find("onceberg-no-such-program")
	return err
}

// HidePostgres makes PostgreSQL appear not to be installed until the test ends.
func HidePostgres(t *testing.T) {
	binaries := postgres.binaries
	postgres.binaries = map[string][]string{"onceberg-no-such-program": nil}
	t.Cleanup(func() { postgres.binaries = binaries })
}
