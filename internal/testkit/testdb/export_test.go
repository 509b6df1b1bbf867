package testdb

// RemoveOldFolders deletes the directories left behind by processes that no longer exist.
func RemoveOldFolders() { removeStaleDirs() }

// ErrMissingProgram returns the error for a binary that is not installed.
func ErrMissingProgram(s *Server) error {
	_, err := s.kind.find("onceberg-no-such-program")
	return err
}
