package settings

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Sources tells Load where to read settings. Every field is optional.
type Sources struct {
	// File is the path of a YAML file.
	File string
	// Environ is the environment in the form of os.Environ.
	Environ []string
	// Flags is a parsed flag set that was set up with AddFlags.
	Flags *pflag.FlagSet
}

// sourceTexts holds the unparsed settings from one source, by key.
type sourceTexts map[string]sourceText

// sourceText is a setting's unparsed value and the file, variable or flag that it came from.
type sourceText struct{ text, origin string }

// defaultOrigin is the origin of a setting that no source sets.
const defaultOrigin = "the default"

// Load reads and validates the settings. The error lists every problem in every source. If the
// values are valid but conflict, Load also returns the settings, whose warnings may explain why.
func Load(from Sources) (*Settings, error) {
	file, fileErr := readFile(from.File)
	environ, environErr := readEnviron(from.Environ)
	flags, flagsErr := readFlags(from.Flags)
	workingDir, err := os.Getwd()
	problems := []error{fileErr, environErr, flagsErr, err}

	s := &Settings{origins: map[string]string{}, valueWarnings: map[string]string{}, repeatedFlags: repeatedFlagWarnings(from.Flags)}
	keys := s.bindKeys()
	defaults := sourceTexts{}
	for _, key := range keys {
		defaults[key.Name] = sourceText{key.Default, defaultOrigin}
	}
	cleared := map[string]error{} // by key; a later source can set the key again
	fileDir := resolvePath("folder", filepath.Dir(from.File), workingDir)
	for _, source := range []struct {
		texts sourceTexts
		dir   string // for relative paths
	}{{defaults, workingDir}, {file, fileDir}, {environ, workingDir}, {flags, workingDir}} {
		for _, key := range keys {
			e, ok := source.texts[key.Name]
			if !ok {
				continue
			}
			previous := sourceText{key.value.String(), s.origin(key.Name)}
			s.origins[key.Name] = e.origin
			if err := key.value.set(resolvePath(key.ValueFormat(), e.text, source.dir)); err != nil {
				problems = append(problems, fmt.Errorf("%s must be %w; %s sets %s", key.Name, err, e.origin, quoteUnlessSecret(key.value, e.text)))
			}
			s.noteTilde(key, e)
			if isEmpty := strings.TrimSpace(e.text) == "" || key.value.String() == ""; isEmpty {
				cleared[key.Name] = cmp.Or(checkClearing(key, previous, e), cleared[key.Name])
			} else {
				delete(cleared, key.Name)
			}
		}
	}
	for _, key := range keys {
		problems = append(problems, cleared[key.Name])
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return s, s.checkCombinations()
}

// checkClearing returns an error if the empty value current replaces one that the user has set.
// Templates and shells turn an unset variable into an empty value, which must not switch the
// database or turn off the access rules.
func checkClearing(key Key, previous, current sourceText) error {
	if previous.text == "" || previous.origin == defaultOrigin || isTLSFlag(current.origin) {
		return nil
	}
	return fmt.Errorf("%s is empty, which would clear %s (set by %s); remove one of the two", current.origin, key.Name, previous.origin)
}

// isTLSFlag reports whether origin is one of the flags that the restore procedure clears on purpose.
func isTLSFlag(origin string) bool { return strings.HasPrefix(origin, "--tls.") }

// origin returns the file, variable or flag that set key.
func (s *Settings) origin(key string) string { return cmp.Or(s.origins[key], defaultOrigin) }

// resolvePath resolves a relative path in a setting's text against dir. Only the formats "file",
// "folder" and "DSN" contain paths; other text is returned unchanged.
func resolvePath(format, text, dir string) string {
	prefix, path := "", text
	switch {
	case format == "DSN" && isSQLite(text) && !strings.Contains(text, ":memory:"):
		scheme, rest, _ := strings.Cut(text, ":")
		prefix, path, dir = scheme+":", rest, sqlitePathEscaper.Replace(dir)
	case format != "file" && format != "folder":
		return text
	}
	if path == "" || filepath.IsAbs(path) {
		return text
	}
	return prefix + dir + "/" + path
}

const environPrefix = "ONCEBERG_"

// ignoredVariable matches ONCEBERG_ environment variables that aren't settings: those used by this
// project's tests, and those that Kubernetes injects into every pod when a service has a name such
// as onceberg.
var ignoredVariable = regexp.MustCompile(`^ONCEBERG_(TEST_.*|SPEC_DIR|(.*_)?SERVICE_(HOST|PORT(_.*)?)|(.*_)?PORT(_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$`)

// readEnviron returns the settings in environment variables. Unknown variables with our prefix
// are errors.
func readEnviron(environ []string) (sourceTexts, error) {
	l := sourceTexts{}
	var problems []error
	for _, variable := range slices.Sorted(slices.Values(environ)) {
		name, text, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, environPrefix) {
			continue
		}
		key, known := findKey(func(k Key) bool { return k.EnvironmentVariable() == name })
		if known {
			l[key.Name] = sourceText{text, name}
		} else if !ignoredVariable.MatchString(name) {
			problems = append(problems, fmt.Errorf("unknown environment variable %s", name))
		}
	}
	return l, errors.Join(problems...)
}

// findKey returns the first matching key.
func findKey(matches func(Key) bool) (Key, bool) {
	keys := Keys()
	i := slices.IndexFunc(keys, matches)
	if i < 0 {
		return Key{}, false
	}
	return keys[i], true
}

// AddFlags defines a flag for every setting.
func AddFlags(flags *pflag.FlagSet) {
	for _, key := range Keys() {
		usage, kind := key.About, key.ValueFormat()
		var isList bool
		switch key.value.(type) {
		case listValue, joinedListValue, mapValue:
			isList = true
		case choiceValue:
			usage, kind = usage+" ("+kind+")", "word"
		case boolValue:
			kind = "bool"
		}
		f := flags.VarPF(&flagText{text: key.Default, kind: kind, isList: isList}, key.Name, "", usage)
		if kind == "bool" {
			f.NoOptDefVal = "true"
		}
	}
}

// flagText stores a flag's unparsed value for Load to validate.
type flagText struct {
	text, kind string
	isList     bool // takes comma-separated names or pairs
	uses       int
	wasFilled  bool // some use had a nonempty value
}

func (f *flagText) Set(s string) error {
	f.text = s
	f.uses++
	f.wasFilled = f.wasFilled || strings.TrimSpace(s) != ""
	return nil
}

func (f *flagText) String() string { return f.text }
func (f *flagText) Type() string   { return f.kind }

// readFlags returns the settings that were given on the command line. As in checkClearing, a flag
// may not be repeated with an empty value.
func readFlags(flags *pflag.FlagSet) (sourceTexts, error) {
	l := sourceTexts{}
	if flags == nil {
		return l, nil
	}
	var problems []error
	flags.Visit(func(f *pflag.Flag) {
		flag := "--" + f.Name
		l[f.Name] = sourceText{f.Value.String(), flag}
		value, ok := f.Value.(*flagText)
		if ok && value.wasFilled && strings.TrimSpace(value.text) == "" && !isTLSFlag(flag) {
			problems = append(problems, fmt.Errorf("%s is repeated, and the last one is empty, which would clear it; pass it once", flag))
		}
	})
	return l, errors.Join(problems...)
}
