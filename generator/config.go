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
)

// ConfigFile is the name of the configuration file that gen reads from the working directory.
const ConfigFile = setting.DefaultFile

// Config configures the generator. Each field corresponds to a key in [ConfigFile].
type Config struct {
	// Spec is the path of the spec, or "-" for standard input.
	Spec string `yaml:"spec"`
	// Out is the output directory.
	Out string `yaml:"out"`
	// Package is the name of the generated package.
	Package string `yaml:"package"`
	// Runtime is the import path of onceberg's runtime.
	Runtime string `yaml:"runtime"`
	// Router is echo, echo5 or http, or none to generate only the operations table.
	Router string `yaml:"router"`
	// Header is the request header that carries the idempotency key. If it is empty, the spec's only
	// key header is used, or else Idempotency-Key.
	Header string `yaml:"header"`
	// Only lists the operations to generate. If it is empty, all are generated.
	Only []string `yaml:"only"`
	// Also lists operations that accept a key although the spec does not declare it. "*" stands for
	// every mutation that is neither in Except nor safe to repeat. The safe ones are Iceberg's
	// getToken, reportMetrics and signRequest, and those whose rule has the effect "none"; gen doesn't
	// warn that they lack a key.
	Also []string `yaml:"also"`
	// Except lists operations that ignore the key although the spec declares it. A Swagger
	// operation that has more than one body is omitted instead.
	Except []string `yaml:"except"`
	// SecretFields lists additional response properties and headers that are secret. A name applies
	// to every property that has it, and the flag replaces the file's list.
	//
	// gen detects secrets by property and header name, by "format: password", and by schema names
	// like StorageCredential. A name alone doesn't make a boolean, an enum or a number secret, apart
	// from codes such as cvv. The guard also finds undeclared ones, at any depth of a JSON response:
	//
	//   - signed URLs, and settings with names like s3.secret-access-key
	//   - in a non-Iceberg API, strings, form fields and "config" entries that are named like a
	//     secret, and URLs with a password or such a parameter
	//   - in a catalog, properties like key-management-credentials, and entries of "config",
	//     "properties" or "headers" that are named like a secret or hold such a URL
	SecretFields []string `yaml:"secret-fields"`
	// StoredFields lists names that look like secrets but aren't. It also accepts an enclosing
	// property. For a URL's parameter, list the URL's property or header, such as Location.
	StoredFields []string `yaml:"stored-fields"`
	// Raw lists the schemas that become raw JSON in Go.
	Raw []string `yaml:"raw"`
	// Optional lists properties, as Schema.property, that are optional although the spec requires
	// them.
	Optional []string `yaml:"optional"`
	// DocComments selects the source of the generated doc comments.
	DocComments DocComments `yaml:"doc-comments"`
	// Summaries is the path of a file with one-line summaries, for FromSummaries.
	Summaries string `yaml:"summaries"`

	// Overlays lists the paths of OpenAPI Overlay files to apply to the spec, in order and before
	// any other setting. An overlay's "extends" is ignored, and its $refs are relative to the spec.
	//
	// Each target is an RFC 9535 JSONPath query, and must match something, except in gen diff's old
	// spec. "update" merges objects, appends to lists and replaces other values, and "remove: true"
	// deletes the target. Targets follow no $ref except a path item's, so bundle a multi-file spec
	// with gen import. Updating a $ref changes only that use; to change every use, update the
	// component.
	Overlays []string `yaml:"overlays"`

	// ComparedHeaders and IgnoredHeaders adjust the list of declared headers and cookies that a
	// retry must repeat. For example, ignore a declared Host that your load balancer varies.
	ComparedHeaders []string `yaml:"compared-headers"`
	IgnoredHeaders  []string `yaml:"ignored-headers"`

	// Rules declares or overrides what operations do, keyed by operationId.
	Rules map[string]plan.StatedRule `yaml:"rules"`

	// ValidateRequests makes the handlers enforce enum, const, pattern, lengths, ranges and
	// formats.
	ValidateRequests bool `yaml:"validate"`
	// GoNames honors x-go-name on schemas, properties and parameters. Without it, x-go-name applies
	// only to properties whose names would collide.
	GoNames bool `yaml:"go-names"`
}

// Source records which settings came from flags and which file supplied the rest. The zero value
// means that they all came from [ConfigFile].
type Source = setting.Source

// Settings pairs a Config with its Source, so that warnings and errors can refer to a setting
// the way the user wrote it: as a flag or as a key in the file.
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

// DefaultConfig returns the configuration used when there is no file and no flag is set.
func DefaultConfig() Config {
	return Config{
		Out:         "generated",
		Package:     "generated",
		Runtime:     "github.com/onceberg/onceberg/runtime",
		Router:      "echo",
		DocComments: FromSpec,

		ValidateRequests: true,
	}
}

// ReadConfig reads a configuration file, using defaults for missing keys. Relative paths are
// resolved against the file's directory.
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

// Validate checks the configuration. Its error starts with the offending key or flag.
func (c Settings) Validate() error { return c.Source.NameInError(c.checkValues()) }

func (c Settings) checkValues() error {
	switch {
	case c.Spec == "" && c.Source.IsFlag("spec"):
		return errors.New(`spec: missing; pass your spec with this flag, or run "gen init" to start a project`)
	case c.Spec == "":
		return fmt.Errorf("spec: missing; set spec%s or use --spec", c.Source.InFile("spec"))
	case slices.Contains(c.Overlays, ""):
		return errors.New("overlays: an entry is empty")
	case c.Out == "":
		return errors.New("out: missing")
	case !token.IsIdentifier(c.Package):
		return fmt.Errorf("package: %q is not a valid Go package name", c.Package)
	case !slices.Contains([]string{"echo", "echo5", "http", setting.RouterNone}, c.Router):
		return fmt.Errorf("router: %q is not one of echo, echo5, http, none", c.Router)
	case c.Header != "" && !headerName.MatchString(c.Header):
		return fmt.Errorf("header: %q is not a valid header name", c.Header)
	case c.DocComments != FromSpec && c.DocComments != FromSummaries && c.DocComments != NoComments:
		return fmt.Errorf("doc-comments: %q is not one of spec, summaries, none", c.DocComments)
	case c.DocComments == FromSummaries && c.Summaries == "":
		return fmt.Errorf("summaries: missing; %s is summaries", c.Source.Name("doc-comments"))
	}
	if err := module.CheckImportPath(c.Runtime); err != nil {
		return fmt.Errorf("runtime: %w", err)
	}
	return nil
}
