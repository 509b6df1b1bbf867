// Package setting formats the names of generator settings for messages. A setting is shown the way
// the user would write it: as a flag, or as a key in the configuration file.
package setting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// DefaultFile is the default name of the configuration file.
const DefaultFile = "onceberg.yaml"

// RouterNone is the router value that generates only the operations table.
const RouterNone = "none"

// Source records where each setting comes from. The zero value means that they all come from
// DefaultFile.
type Source struct {
	// File is the path of the configuration file.
	File string
	// Flags lists the keys of the settings that come from the command line. If there is no file, it
	// lists all keys.
	Flags []string
}

// IsFlag reports whether a setting comes from the command line.
func (s Source) IsFlag(key string) bool { return slices.Contains(s.Flags, key) }

// Name returns the key of a setting, or its flag.
func (s Source) Name(key string) string {
	if s.IsFlag(key) {
		return "--" + key
	}
	return key
}

// WithValue returns the YAML line or the flag that sets key to value, which is in YAML syntax.
func (s Source) WithValue(key, value string) string {
	switch {
	case !s.IsFlag(key):
		return fmt.Sprintf("%q", key+": "+value)
	case value == "true":
		return s.Name(key)
	}
	return s.Name(key) + " " + strings.Trim(value, "[]") // list flags take no brackets
}

// InFile returns " in FILE" for a setting from the file, and "" for a flag.
func (s Source) InFile(key string) string {
	if s.IsFlag(key) {
		return ""
	}
	return " in " + cmp.Or(s.File, DefaultFile)
}

// Where returns the place to edit a setting: "KEY in FILE", or its flag.
func (s Source) Where(key string) string { return s.Name(key) + s.InFile(key) }

// NameInError replaces the key at the start of err's message with its flag if that setting came
// from the command line. Other errors, and nil, are returned unchanged.
func (s Source) NameInError(err error) error {
	if err == nil {
		return nil
	}
	if key, _, _ := strings.Cut(err.Error(), ": "); s.IsFlag(key) {
		return fmt.Errorf("--%w", err)
	}
	return err
}
