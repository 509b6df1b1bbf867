package generator_test

import "testing"

func TestUnreachableVariantWithNumericDiscriminator(t *testing.T) {
	t.Parallel()
	spec := specWith("A: {oneOf: [{@B}, {@C}], discriminator: {propertyName: v}}",
		"B: {properties: {v: {const: 1}}}", "C: {properties: {v: {type: integer}}}")
	expectCode(t, spec, defaultConfig(), `case "1"`, "no value of the discriminator v selects C")
}
