// Package setting names the generator's settings in messages. A user who runs gen without a configuration file
// needs the name of the flag, and a user with such a file needs the key and the file.
package setting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// DefaultFile is the usual name of the configuration file.
const DefaultFile = "onceberg.yaml"

// RouterNone is the router value that generates only the operations table.
const RouterNone = "none"

// Source says where the user writes each setting. With the zero value, all settings are in DefaultFile.
type Source struct {
	// File is the path of the configuration file.
	File string
	// Flags lists the keys of the settings that come from the command line. Without a file, these are all keys.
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

// WithValue returns the line of the file, or the flag, that gives a setting a value. The value is YAML.
func (s Source) WithValue(key, value string) string {
	switch {
	case !s.IsFlag(key):
		return fmt.Sprintf("%q", key+": "+value)
	case value == "true":
		return s.Name(key)
	}
	return s.Name(key) + " " + strings.Trim(value, "[]") // the flag of a list takes no brackets
}

// InFile returns the words " in FILE" for a setting of the file, and an empty string for a flag.
func (s Source) InFile(key string) string {
	if s.IsFlag(key) {
		return ""
	}
	return " in " + cmp.Or(s.File, DefaultFile)
}

// Where returns the place to edit a setting: "KEY in FILE", or its flag.
func (s Source) Where(key string) string { return s.Name(key) + s.InFile(key) }

// NameInError replaces the key at the start of an error with its flag, if that setting comes from the command line.
// It returns all other errors, and nil, unchanged.
func (s Source) NameInError(err error) error {
	if err == nil {
		return nil
	}
	if key, _, _ := strings.Cut(err.Error(), ": "); s.IsFlag(key) {
		return fmt.Errorf("--%w", err)
	}
	return err
}
