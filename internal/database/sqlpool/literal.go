package sqlpool

import (
	"encoding/hex"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

var postgresEscapes = strings.NewReplacer(`\`, `\134`, "'", "''")

// postgresLiteral wraps value so that its literal doesn't depend on standard_conforming_strings.
func postgresLiteral(value any) any {
	switch v := value.(type) {
	case *string:
		if v != nil {
			return postgresLiteral(*v)
		}
	case string:
		if strings.Contains(v, `\`) && !strings.Contains(v, "\x00") { // bun rejects NUL
			return bun.Safe("E'" + postgresEscapes.Replace(v) + "'")
		}
	case []byte:
		if v != nil {
			return bun.Safe("decode('" + hex.EncodeToString(v) + "', 'hex')")
		}
	}
	return value
}

// Text returns value as an argument for a text column. On MySQL, it avoids empty literals and
// backslashes, whose meaning depends on sql_mode.
func (p *Pool) Text(value string) any {
	if p.Dialect != sqldialect.MySQL || value != "" && !strings.Contains(value, `\`) {
		return value
	}
	b := []byte("CONCAT(SPACE(0)")
	for i, part := range strings.Split(value, `\`) {
		if i > 0 {
			b = append(b, ", CHAR(92 USING utf8mb4)"...)
		}
		if part != "" {
			b = p.DB.Dialect().AppendString(append(b, ", "...), part)
		}
	}
	return bun.Safe(append(b, ')'))
}
