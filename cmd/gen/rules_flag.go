package main

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/generator/plan"
)

// rulesFlag is the value of --rules: the YAML of the setting with that name.
type rulesFlag map[string]plan.StatedRule

func (*rulesFlag) String() string { return "" }

func (*rulesFlag) Type() string { return "yaml" }

func (r *rulesFlag) Set(text string) error {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	decoder.KnownFields(true)
	return decoder.Decode(r)
}
