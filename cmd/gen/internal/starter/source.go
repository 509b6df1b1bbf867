package starter

import (
	"bytes"
	"fmt"
	"path/filepath"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// derivesFromIceberg reports whether a spec is Iceberg's or a variation of it. A copy that renames
// both the prefix and the error schema still needs Iceberg's settings, and suits the starter
// server.
func derivesFromIceberg(d *document.Document) bool {
	hasCreateView := false
	for _, op := range d.Operations() {
		hasCreateView = hasCreateView || op.Get("operationId").Str() == "createView"
	}
	return d.IsIceberg() || (hasCreateView && hasName(d, "raw", "TableMetadata") && hasName(d, "raw", "ViewMetadata"))
}

// isNonIceberg reports whether text is the OpenAPI spec of a non-Iceberg API.
func isNonIceberg(file string, text []byte) bool {
	d, _, err := document.Load(file, text)
	return err == nil && !derivesFromIceberg(d)
}

// placeNonIcebergSpec returns the spec setting for a non-Iceberg API. The user maintains that
// file, so it is copied only if the module wouldn't otherwise contain it.
func (p *Project) placeNonIcebergSpec(source string, text []byte) (string, error) {
	source, err := filepath.Abs(source)
	if err != nil {
		return "", err
	}
	if inside := p.module.locate(source); inside != "" {
		return relativePath(p.dir, inside)
	}
	if referenceToFile.Match(text) { // a copy would not find the other files
		return relativePath(p.dir, source)
	}

	name := filepath.Base(source)
	if filepath.Ext(name) == "" || name == generator.ConfigFile {
		name = "openapi.yaml"
	}
	for ; exists(filepath.Join(p.dir, name)); name = "onceberg-" + name {
		if existing, err := textfile.ReadBytes(filepath.Join(p.dir, name)); err == nil && bytes.Equal(existing, text) {
			break
		}
	}
	p.addIfMissing(name, text)
	return name, nil
}

// locate returns the absolute path file re-rooted at m.dir(), or "" if the file is outside the
// module. The two paths may reach the module through different symbolic links.
func (m *module) locate(file string) string {
	below := ""
	for ; file != filepath.Dir(file); file = filepath.Dir(file) {
		below = filepath.Join(filepath.Base(file), below)
		if isSamePath(filepath.Dir(file), m.dir()) {
			return filepath.Join(m.dir(), below)
		}
	}
	return ""
}

// noKeysError explains why a project can't use a spec that doesn't mention the key. Advice about
// Iceberg's version would mislead a user whose own spec merely fails to load.
func noKeysError(source string, text []byte) error {
	if _, _, err := document.Load(source, text); err != nil {
		return err
	}
	return fmt.Errorf("--spec: %s declares no Idempotency-Key; use the spec of Iceberg 1.11.0 or later, "+
		"or run \"gen generate\" with --also and an overlay, as described in "+
		"https://github.com/onceberg/onceberg/blob/main/docs/generator/README.md#advertise-keys-with-an-older-spec", source)
}

// notIcebergError explains why init can't write the starter server for a non-Iceberg API's spec.
func notIcebergError(file string) error {
	return fmt.Errorf("%s is not Iceberg's spec, which the catalog server needs; for a non-Iceberg API, add --generate", file)
}
