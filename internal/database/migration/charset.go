package migration

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
)

// filesFor returns the migration files, adapted to the server if necessary. OceanBase speaks the
// MySQL protocol but lacks the ascii character set, so it gets utf8mb4, which compares these
// columns the same way.
func (s *Set) filesFor(ctx context.Context, db *bun.DB, d *sqldialect.Dialect) (fs.FS, error) {
	if d != sqldialect.MySQL {
		return s.Files, nil
	}
	var hasASCII bool
	err := db.QueryRowContext(ctx, "SELECT count(*) > 0 FROM information_schema.collations WHERE collation_name = 'ascii_bin' LIMIT 1").Scan(&hasASCII)
	if err != nil {
		return nil, fmt.Errorf("read collations: %w", err)
	}
	if hasASCII {
		return s.Files, nil
	}
	return withoutASCII{s.Files}, nil
}

// withoutASCII rewrites SQL files to use utf8mb4 instead of ascii.
type withoutASCII struct{ fs.FS }

// Open implements fs.FS.
func (files withoutASCII) Open(name string) (fs.File, error) {
	file, err := files.FS.Open(name)
	if err != nil || !strings.HasSuffix(name, ".sql") {
		return file, err
	}
	text, err := io.ReadAll(file)
	if err != nil {
		file.Close()
		return nil, err
	}
	replaced := strings.ReplaceAll(string(text), "CHARACTER SET ascii COLLATE ascii_bin", "CHARACTER SET utf8mb4 COLLATE utf8mb4_bin")
	return replacedFile{file, strings.NewReader(replaced)}, nil
}

type replacedFile struct {
	fs.File
	text io.Reader
}

// Read implements fs.File.
func (f replacedFile) Read(p []byte) (int, error) { return f.text.Read(p) }
