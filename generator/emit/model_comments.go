package emit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/internal/godoc"
)

// deprecationMark is the reason that oapi-codegen is given for every deprecation. The spec's prose
// can't imitate it, because control characters are removed from descriptions and examples.
const deprecationMark = "\x01"

// readOnlyMark ends the description of a required readOnly field.
const readOnlyMark = "\x02"

// modelComments writes the doc comments of the models.
type modelComments struct {
	summarized bool // as in Options
	places     *places
}

// ofType returns the doc comment of a type, or "".
func (c modelComments) ofType(t codegen.TypeDefinition) string {
	text := t.Schema.Description
	if c.summarized {
		text = describe(t.TypeName, text, true)
	} else {
		text = fmt.Sprintf("%s represents %s.\n\n%s", t.TypeName, c.places.ofType(t), describe("It", text, false))
	}
	return withDeprecation(godoc.FromMarkdown(text), t.DeprecationComment() != "")
}

// bodyComment matches oapi-codegen's comment on the type of a request body with an inline schema.
var bodyComment = regexp.MustCompile(`^// (\S+) defines body for (\S+) for (.+) ContentType\.$`)

// rewrite replaces the comments that oapi-codegen writes without our templates: those of fields,
// which it renders along with their struct, and those of its own constants and body types.
func (c modelComments) rewrite(models string) (string, error) {
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, "models", models, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return "", fmt.Errorf("the generated code is not valid Go: %w", err)
	}
	var out strings.Builder
	done := 0
	replace := func(doc *ast.CommentGroup, declaration ast.Node, comment string) {
		out.WriteString(models[done:files.Position(doc.Pos()).Offset] + comment)
		done = files.Position(declaration.Pos()).Offset
	}
	ast.Inspect(parsed, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field:
			if n.Doc != nil && n.Tag != nil { // only properties have tags
				// gofmt would take the comment of an unindented field for a top-level one.
				replace(n.Doc, n, c.ofField(n)+"\t")
			}
		case *ast.GenDecl:
			if n.Doc == nil || len(n.Specs) == 0 {
				break
			}
			if n.Tok == token.CONST {
				replace(n.Doc, n, "// Possible values of "+declaredType(n)+".\n")
			} else if first := n.Doc.List[0].Text; bodyComment.MatchString(first) {
				replace(n.Doc, n, bodyComment.ReplaceAllString(first, "// $1 represents the $3 request body of $2.\n"))
			}
		}
		return true
	})
	return out.String() + models[done:], nil
}

// ofField returns the doc comment of a field. The existing one has the field's name and
// description, and then any deprecation.
func (c modelComments) ofField(f *ast.Field) string {
	var lines []string
	for _, line := range f.Doc.List {
		lines = append(lines, strings.TrimPrefix(line.Text, "// "))
	}
	text, isDeprecated := strings.CutSuffix(strings.Join(lines, "\n"), "Deprecated: "+deprecationMark)
	text, _, isReadOnly := strings.Cut(text, readOnlyMark)
	name := f.Names[0].Name
	text = describe(name, strings.TrimPrefix(text, name+" "), c.summarized)
	if isReadOnly && !strings.Contains(f.Tag.Value, `const:"`) {
		text += "\n\nA response must set " + name + ". It is required and read-only."
	}
	return withDeprecation(godoc.FromMarkdown(text), isDeprecated)
}

// describe returns a description as Markdown that can stand alone. A summary, like a bare default,
// is the rest of a sentence that starts with subject.
func describe(subject, description string, isSummary bool) string {
	if strings.TrimSpace(description) != "" && (isSummary || strings.HasPrefix(description, defaultsTo)) {
		description = subject + " " + description
	}
	return godoc.Example.ReplaceAllStringFunc(description, indentExamples)
}

// indentExamples turns a long line of JSON examples into a code block, because wrapping would
// break their strings.
func indentExamples(line string) string {
	const longLine = 90
	match := godoc.Example.FindStringSubmatch(line)
	var values []json.RawMessage
	if len(line) <= longLine || json.Unmarshal([]byte("["+match[2]+"]"), &values) != nil {
		return line
	}
	var block bytes.Buffer
	for _, value := range values {
		_ = json.Indent(&block, value, "", "  ") // value is valid JSON
		block.WriteString("\n")
	}
	return match[1] + "\n```\n" + block.String() + "```"
}
