package generator

import (
	"errors"
	"fmt"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/mod/module"

	"github.com/onceberg/onceberg/generator/internal/setting"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/internal/routername"
)

// ConfigFile is the name of the configuration file. gen reads it from the working folder.
const ConfigFile = setting.DefaultFile

// Config is the configuration of the generator. Each field is a key in ConfigFile.
type Config struct {
	Spec         string      `yaml:"spec"`          // path of the spec; "-" is standard input
	Out          string      `yaml:"out"`           // folder for the generated code
	Package      string      `yaml:"package"`       // name of the generated package
	Runtime      string      `yaml:"runtime"`       // import path of onceberg's runtime
	Router       string      `yaml:"router"`        // echo, echo5 or http; none generates only the table of operations
	Header       string      `yaml:"header"`        // request header that carries the idempotency key
	Only         []string    `yaml:"only"`          // operations to generate; empty selects all
	Also         []string    `yaml:"also"`          // operations that accept a key although the spec does not declare it
	Except       []string    `yaml:"except"`        // operations that ignore the key although the spec declares it
	SecretFields []string    `yaml:"secret-fields"` // more names of response properties and headers that are never stored
	StoredFields []string    `yaml:"stored-fields"` // names that are stored although they look like those of secrets
	Raw          []string    `yaml:"raw"`           // schemas that become raw JSON in Go
	Optional     []string    `yaml:"optional"`      // properties, as Schema.property, that are optional although the spec requires them
	DocComments  DocComments `yaml:"doc-comments"`
	Summaries    string      `yaml:"summaries"` // file with one-line summaries, for FromSummaries

	// Overlays are the paths of OpenAPI Overlay files, which change the spec in this order. A project's additions
	// in these files survive a new version of the spec.
	Overlays []string `yaml:"overlays"`

	// ComparedHeaders and IgnoredHeaders correct the list of declared headers and cookies that a retry must repeat.
	ComparedHeaders []string `yaml:"compared-headers"`
	IgnoredHeaders  []string `yaml:"ignored-headers"`

	// Rules states or corrects what operations do, by their operationId.
	Rules map[string]plan.StatedRule `yaml:"rules"`

	// Models is the version of the Go types. With 2 they keep unknown members, and have Go's usual names and plain
	// slices. 1 or 0 selects the types for which older programs were written.
	Models int `yaml:"models"`
	// ValidateRequests makes the handlers enforce enum, const, pattern, lengths, ranges and formats.
	ValidateRequests bool `yaml:"validate"`
	// GoNames applies the x-go-name of schemas, properties and parameters. Otherwise x-go-name only names properties that would collide.
	GoNames bool `yaml:"go-names"`

	// Renames maps names of component schemas to their Go names.
	//
	// Deprecated: write x-go-name in the spec, and set GoNames.
	Renames map[string]string `yaml:"renames"`
}

// Source says which settings come from flags, and which file has the others. With the zero value, all are in ConfigFile.
type Source = setting.Source

// Settings is a configuration with its source. Its warnings and errors name each setting as the user writes it:
// as a flag, or as a key of the file. Only a program with flags, such as gen, needs it. The functions that take
// a Config name the keys of ConfigFile.
type Settings struct {
	Config
	Source Source
}

// DocComments is the source of the doc comments in the generated code.
type DocComments string

// The sources of doc comments.
const (
	FromSpec      DocComments = "spec"      // the descriptions in the spec
	FromSummaries DocComments = "summaries" // the file Config.Summaries
	NoComments    DocComments = "none"
)

// DefaultConfig returns the configuration without a file and flags.
func DefaultConfig() Config {
	return Config{
		Out:         "generated",
		Package:     "generated",
		Runtime:     "github.com/onceberg/onceberg/runtime",
		Router:      "echo",
		Header:      "Idempotency-Key",
		DocComments: FromSpec,
	}
}

// ReadConfig reads a configuration file. Missing keys have their default values. Relative paths in the file are
// relative to its folder.
func ReadConfig(path string) (Config, error) {
	c := DefaultConfig()
	if err := readYAML(path, &c); err != nil {
		return c, fmt.Errorf("configuration: %w", err)
	}
	files := []*string{&c.Spec, &c.Out, &c.Summaries}
	for i := range c.Overlays {
		files = append(files, &c.Overlays[i])
	}
	for _, file := range files {
		if *file != "" && *file != "-" && !filepath.IsAbs(*file) {
			*file = filepath.Join(filepath.Dir(path), *file)
		}
	}
	return c, nil
}

var headerName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

// Validate checks the configuration. The error begins with the key that is wrong.
func (c Config) Validate() error { return Settings{Config: c}.Validate() }

// Validate checks the configuration. The error begins with the key or the flag that is wrong.
func (c Settings) Validate() error { return c.Source.NameInError(c.checkValues()) }

func (c Settings) checkValues() error {
	switch {
	case c.Spec == "" && c.Source.IsFlag("spec"):
		return errors.New(`spec: missing; name your spec with this flag, or run "gen init" to start a project`)
	case c.Spec == "":
		return fmt.Errorf("spec: missing; set spec%s or use --spec", c.Source.InFile("spec"))
	case slices.Contains(c.Overlays, ""):
		return errors.New("overlays: an entry is empty")
	case c.Out == "":
		return errors.New("out: missing")
	case !token.IsIdentifier(c.Package):
		return fmt.Errorf("package: %q is not a Go package name", c.Package)
	case !slices.Contains([]string{"echo", "echo5", "http", routername.None}, c.Router):
		return fmt.Errorf("router: %q is not one of echo, echo5, http, none", c.Router)
	case !headerName.MatchString(c.Header):
		return fmt.Errorf("header: %q is not a header name", c.Header)
	case c.DocComments != FromSpec && c.DocComments != FromSummaries && c.DocComments != NoComments:
		return fmt.Errorf("doc-comments: %q is not one of spec, summaries, none", c.DocComments)
	case c.DocComments == FromSummaries && c.Summaries == "":
		return fmt.Errorf("summaries: missing; %s is summaries", c.Source.Name("doc-comments"))
	}
	if err := module.CheckImportPath(c.Runtime); err != nil {
		return fmt.Errorf("runtime: %w", err)
	}
	return c.checkModels()
}

func (c Config) checkModels() error {
	if c.Models < 0 || c.Models > 2 {
		return fmt.Errorf("models: %d is not 1 or 2", c.Models)
	}
	return nil
}
