package main

import (
	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/plan"
)

// rulesFlag implements --rules, which takes the same YAML as the rules setting.
type rulesFlag map[string]plan.StatedRule

func (*rulesFlag) String() string { return "" }

func (*rulesFlag) Type() string { return "yaml" }

func (r *rulesFlag) Set(text string) error { return generator.DecodeSettings(text, r) }
