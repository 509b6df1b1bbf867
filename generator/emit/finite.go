package emit

import (
	"fmt"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/plan"
)

// addFiniteChecks adds checks for NaN and infinity in the inputs that are passed on unparsed.
func (o *operation) addFiniteChecks(parameters []codegen.ParameterDefinition) {
	add := func(method, source, shape string) {
		if shape != "" {
			o.Checks = append(o.Checks, fmt.Sprintf("exactChecker.%s(%s, %q)", method, source, shape))
		}
	}
	for _, p := range parameters {
		style := o.Parameters[parameterKey(p)]
		method := "CheckFiniteTexts"
		if style.Type == plan.AsValues {
			method = "CheckFiniteValues"
		}
		add(method, parameterSource(p, style), style.NumberShape)
	}
	add("CheckFiniteParts", "request.LastContent()", o.MultipartNumberShape)
}
