package document

import (
	"encoding/json"
	"strings"

	"github.com/getkin/kin-openapi/openapi2"
	"github.com/getkin/kin-openapi/openapi2conv"

	"github.com/onceberg/onceberg/generator/internal/extension"
)

// swaggerConverter converts Swagger 2.0 to OpenAPI 3.0, in place. It gives kin-openapi's converter
// one piece at a time, and never a schema. On a whole spec, that converter loses positions, field
// order, large numbers and keywords such as oneOf, and one invalid operation fails all the others.
type swaggerConverter struct {
	*bundler
	warnings []*Error
	copied   int // the nodes that newContent has copied
}

// Each operation and media type gets a copy of an inline schema. Together, the copies may have
// maxGrowth times as many nodes as the spec, plus freeCopies.
const maxGrowth, freeCopies = 10, 200_000

func (c *swaggerConverter) isTooLarge() bool { return c.copied > freeCopies+maxGrowth*c.size }

// convertSwagger converts everything except schemas, which the bundler converts as it finds them.
func (b *bundler) convertSwagger() (warnings []*Error) {
	c := &swaggerConverter{bundler: b}
	root := c.spec.Root
	original, _ := c.read(c.spec.File) // keeps both layouts, so that every $ref resolves as written
	for _, section := range [][2]string{
		{"definitions", "schemas"}, {"parameters", "parameters"}, {"responses", "responses"}, {"securityDefinitions", "securitySchemes"},
	} {
		if from, to := section[0], section[1]; root.Has(from) {
			original.object("components").Set(to, original.Get(from))
			root.object("components").Set(to, c.inline(root.Get(from)))
			root.Delete(from)
		}
	}

	c.convertServers()
	c.convertComponents(root.Get("components"))
	c.inline(root.Get("paths"))
	for path, item := range c.spec.PathItems() {
		at := Pointer("/paths").To(path)
		inherited := c.convertParameters(c.inline(item), at)
		for _, method := range Methods {
			if item.Has(method) && !c.isTooLarge() {
				c.convertOperation(c.inline(item.Get(method)), inherited, at.To(method))
			}
		}
	}
	if c.isTooLarge() {
		root.setLoadError("the spec grows over the limit of %d times its size, because each operation and media type gets a copy "+
			"of an inline schema; move such schemas to definitions, or list fewer media types in consumes and produces", maxGrowth)
		root.Delete("paths") // the unconverted ones would cause false errors
	}
	root.Delete("host", "schemes", "consumes", "produces")
	root.Rename("swagger", "openapi")
	root.Set("openapi", NewString("3.0.3"))
	return c.warnings
}

func (c *swaggerConverter) warn(n *Node, at Pointer, format string, args ...any) {
	c.warnings = append(c.warnings, n.errorf(format, args...).at(at))
}

func (c *swaggerConverter) convertServers() {
	root := c.spec.Root
	basePath := root.Get("basePath")
	if strings.Trim(basePath.Str(), "/") != "" {
		c.warn(basePath, "/basePath", "the generated paths omit the basePath %q; "+
			"serve them under it, and remove $.basePath with an overlay to silence this warning", basePath.Text)
	}
	v3, err := openapi2conv.ToV3(&openapi2.T{Host: root.Get("host").Str(), BasePath: basePath.Str(), Schemes: root.Get("schemes").Strings()})
	if err != nil {
		c.warn(root.Get("host"), "", "%v; move the path to basePath", err)
		return
	}
	for _, server := range v3.Servers {
		root.merge(NewObject("servers", NewArray(NewObject("url", server.URL))))
	}
}

func (c *swaggerConverter) convertComponents(components *Node) {
	for _, name := range []string{"parameters", "responses"} {
		if section := components.Get(name); section != nil {
			section.deleteFields(func(f Field) bool { return c.dependsOnOperation(c.inline(f.Value)) })
		}
	}
	for name, parameter := range components.Get("parameters").Members() {
		c.convertParameter(parameter, Pointer("/components/parameters").To(name))
	}
	for name, response := range components.Get("responses").Members() {
		c.convertResponse(response, c.mediaTypes(nil, "produces"), Pointer("/components/responses").To(name))
	}
	for name, scheme := range components.Get("securitySchemes").Members() {
		if kind := c.inline(scheme).Get("type").Str(); kind != "basic" && kind != "oauth2" {
			continue // the others are already OpenAPI 3
		}
		if err := convertSecurityScheme(scheme); err != nil {
			c.warn(scheme, Pointer("/components/securitySchemes").To(name), "the security scheme's details are ignored: %v; correct it", err)
		}
	}
}

func convertSecurityScheme(scheme *Node) error {
	var v2 openapi2.SecurityScheme
	if err := json.Unmarshal(scheme.JSON(), &v2); err != nil {
		return err
	}
	v3, err := openapi2conv.ToV3SecurityScheme(&v2)
	if err != nil {
		return err
	}
	text, _ := json.Marshal(v3) // cannot fail for values that were decoded from JSON
	converted, loadErr := parseFile(scheme.File, text)
	if loadErr != nil {
		return loadErr
	}
	scheme.Fields = converted.Fields
	return nil
}

// convertSwaggerSchema converts the few keywords that Swagger spells differently.
func convertSwaggerSchema(n *Node) {
	for _, name := range []string{"x-nullable", "x-isnullable"} {
		if n.Get(name).True() && !n.Has("nullable") {
			n.Rename(name, "nullable")
		}
	}
	if property := n.Get("discriminator"); property.Str() != "" {
		n.Set("discriminator", NewObject("propertyName", property))
	}
	if len(n.Get("items").Elements()) > 0 { // a tuple, whose references the bundler must find
		n.Rename("items", "prefixItems")
	}
	// swag puts the elements' enum on the list, where it would allow no value.
	if values := n.Get("enum").Elements(); n.Get("type").Str() == "array" && len(values) > 0 && values[0].Kind != Array {
		n.object("items").addMissingFields(NewObject("enum", n.Get("enum")))
		n.Delete("enum")
	}
	if n.Has("x-class") { // renamed, because it has no such meaning in OpenAPI 3 specs
		n.Rename("x-class", extension.Class)
	}
	if n.Get("format").Str() == "duration" { // Swagger doesn't define it, and its tools disagree
		n.Set("format", NewString("swagger-duration"))
	}
	if n.Get("type").Str() == "file" {
		n.Get("type").Text = "string"
		n.Set("format", NewString("binary"))
	}
}
