package chaos

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/onceberg/onceberg/internal/workload"
)

// event is a committed change of the catalog. A trigger records it in the same transaction.
type event struct {
	Seq, Tx int64
	Action  action
	Object  string // the new name, or the old one after a drop
	Was     string // the old name
	ID      string // row ID
	Mark    string // of the mutation, for creations and changes
	Same    bool   // an update that left the values unchanged
	Entry   bool   // a table or view; the fields below are set
	View    bool
	From    string // the old metadata file
	To      string // the new metadata file
	Version int64  // the new version of the row
}

func (e event) String() string {
	return fmt.Sprintf("event %d (transaction %d): %s %s, mark %q, %s to %s", e.Seq, e.Tx, e.Action, e.Object, e.Mark, e.From, e.To)
}

// ledger holds every change made during a run.
type ledger struct {
	events []event
	// pointers contains the location of the current metadata file by row ID.
	pointers map[string]string
	// files contains the metadata files by location. Missing files are nil.
	files map[string]*metadataFile
	// orphans counts unreferenced metadata files.
	orphans int
}

// metadataFile holds the metadata fields that the checker uses.
type metadataFile struct {
	workload.TableState
	ViewUUID   string            `json:"view-uuid"`
	Updated    int64             `json:"last-updated-ms"`
	Properties map[string]string `json:"properties"`
	Log        []logEntry        `json:"metadata-log"`
}

type logEntry struct {
	File string `json:"metadata-file"`
}

// row is a catalog row as recorded by the trigger.
type row struct {
	ID          string `json:"id"`
	NamespaceID string `json:"namespace_id"`
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	Location    string `json:"metadata_location"`
	Version     int64  `json:"version"`
	Properties  string `json:"properties"` // of a namespace, as JSON text
}

func (r *row) mark() string {
	var properties map[string]string
	if json.Unmarshal([]byte(r.Properties), &properties) != nil {
		return ""
	}
	return properties[workload.MarkProperty]
}

const namespaceTable, entryTable = "iceberg_namespaces", "iceberg_tables"

// installTrigger creates a trigger that records every change of the catalog.
func (c *cluster) installTrigger() {
	c.t.Helper()
	for _, statement := range []string{
		`CREATE TABLE chaos_changes (seq BIGSERIAL PRIMARY KEY, tx BIGINT NOT NULL DEFAULT txid_current(),
			"table" TEXT NOT NULL, before JSONB, after JSONB)`,
		`CREATE FUNCTION chaos_note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			INSERT INTO chaos_changes ("table", before, after) VALUES (TG_TABLE_NAME, to_jsonb(OLD), to_jsonb(NEW));
			RETURN NULL; END $$`,
		`CREATE TRIGGER chaos_note AFTER INSERT OR UPDATE OR DELETE ON ` + namespaceTable +
			` FOR EACH ROW EXECUTE FUNCTION chaos_note()`,
		`CREATE TRIGGER chaos_note AFTER INSERT OR UPDATE OR DELETE ON ` + entryTable +
			` FOR EACH ROW EXECUTE FUNCTION chaos_note()`,
	} {
		if _, err := c.catalog.ExecContext(c.t.Context(), statement); err != nil {
			c.t.Fatal(err)
		}
	}
}

// ledger reads the recorded changes.
func (c *cluster) ledger() *ledger {
	c.t.Helper()
	l := &ledger{pointers: map[string]string{}, files: map[string]*metadataFile{}}
	var entries []struct{ ID, MetadataLocation string }
	err := c.catalog.NewSelect().Table(entryTable).Column("id", "metadata_location").Scan(c.t.Context(), &entries)
	if err != nil {
		c.t.Fatal(err)
	}
	for _, e := range entries {
		l.pointers[e.ID] = e.MetadataLocation
	}
	rows, err := c.catalog.QueryContext(c.t.Context(), `SELECT seq, tx, "table", before, after FROM chaos_changes ORDER BY seq`)
	if err != nil {
		c.t.Fatal(err)
	}
	defer rows.Close()
	names := map[string]string{} // of namespaces by ID
	for rows.Next() {
		var e event
		var table string
		var before, after []byte
		if err := rows.Scan(&e.Seq, &e.Tx, &table, &before, &after); err != nil {
			c.t.Fatal(err)
		}
		if err := e.setRows(table, before, after, names); err != nil {
			c.t.Fatal(err)
		}
		l.add(c, e)
	}
	if err := rows.Err(); err != nil {
		c.t.Fatal(err)
	}
	l.countOrphans(c)
	return l
}

// add adds an event and reads its metadata files.
func (l *ledger) add(c *cluster, e event) {
	c.t.Helper()
	if e.Entry {
		for _, location := range []string{e.From, e.To} {
			if _, known := l.files[location]; !known && location != "" {
				l.files[location] = c.readMetadata(location)
			}
		}
		if file := l.files[e.To]; file != nil && (e.Action == creates || e.Action == changes) {
			e.Mark = file.Properties[workload.MarkProperty]
		}
	}
	l.events = append(l.events, e)
}

// readMetadata returns nil if the file does not exist.
func (c *cluster) readMetadata(location string) *metadataFile {
	c.t.Helper()
	text, err := os.ReadFile(strings.TrimPrefix(location, "file://"))
	if strings.HasPrefix(location, "s3://") {
		text, err = c.pressure.readObject(c.t.Context(), location)
	}
	if os.IsNotExist(err) {
		return nil
	}
	file := new(metadataFile)
	if err == nil {
		err = json.Unmarshal(text, file)
	}
	if err != nil {
		c.t.Errorf("read metadata %s: %v", location, err)
	}
	return file
}

// setRows fills in the event from the JSON of the row before and after the change. names maps
// namespace IDs to names.
func (e *event) setRows(table string, before, after []byte, names map[string]string) error {
	var old, now row
	for text, r := range map[*[]byte]*row{&before: &old, &after: &now} {
		if *text != nil {
			if err := json.Unmarshal(*text, r); err != nil {
				return err
			}
		}
	}
	switch {
	case old.ID == "":
		e.Action, e.ID = creates, now.ID
	case now.ID == "":
		e.Action, e.ID = drops, old.ID
	default:
		e.Action, e.ID = changes, now.ID
	}
	if table == namespaceTable {
		if e.Mark = now.mark(); now.ID != "" {
			names[now.ID] = now.Name
		}
		e.Was, e.Object, e.Same = old.Name, now.Name, e.Action == changes && now.Properties == old.Properties
	} else {
		e.Entry, e.View = true, now.Kind == "view" || old.Kind == "view"
		e.Was, e.Object = fullName(names, old), fullName(names, now)
		e.From, e.To, e.Version = old.Location, now.Location, now.Version
		if e.Action == changes && e.Was != e.Object {
			e.Action = renames
		}
	}
	if e.Action == drops {
		e.Object = e.Was
	}
	return nil
}

func fullName(names map[string]string, r row) string {
	if r.ID == "" {
		return ""
	}
	return names[r.NamespaceID] + "." + r.Name
}

// countOrphans counts the metadata files that no event refers to, left by nodes that died before
// committing.
func (l *ledger) countOrphans(c *cluster) {
	c.t.Helper()
	err := filepath.WalkDir(c.warehouse, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".metadata.json") {
			return err
		}
		if _, known := l.files["file://"+path]; !known {
			l.orphans++
		}
		return nil
	})
	if err != nil {
		c.t.Error(err)
	}
}
