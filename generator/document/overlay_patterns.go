package document

import (
	"cmp"
	"fmt"
	"regexp"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/registry"
	"github.com/theory/jsonpath/spec"
)

// queryParser parses JSONPath with its own match and search functions, because the application's
// module chooses the version of package jsonpath. In older ones, match(x, 'a|b') also matches "ax".
// In newer ones, ^ and $ are plain characters, although overlays use them as anchors.
var queryParser = func() *jsonpath.Parser {
	functions := registry.New()
	for name, format := range map[string]string{"match": `\A(?:%s)\z`, "search": "%s"} {
		function := functions.Get(name) // Register can't replace a function
		standard := *function
		*function = *spec.Extension(name, spec.FuncLogical, standard.Validate, func(args []spec.PathValue) spec.PathValue {
			text, isText := cmp.Or(spec.ValueFrom(args[0]), spec.Value(nil)).Value().(string)
			pattern, isPattern := cmp.Or(spec.ValueFrom(args[1]), spec.Value(nil)).Value().(string)
			matches, _ := regexp.MatchString(fmt.Sprintf(format, pattern), text) // RFC 9535: false if invalid
			return spec.Logical(isText && isPattern && matches)
		})
	}
	return jsonpath.NewParser(jsonpath.WithRegistry(functions))
}()
