package bunstore_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
)

// transcript collects the SQL that a database receives, in named sections.
type transcript struct {
	mu          sync.Mutex
	sections    []*sqlSection
	current     *sqlSection // nil during a pause
	nextChapter string
}

type sqlSection struct {
	chapter    string // only the first section of a chapter has its title
	name, when string
	requests   []sqlRequest
}

// sqlRequest holds the statements sent in one call to the database.
type sqlRequest struct {
	text      string
	arguments []string
}

func (r *transcript) chapter(title string) { r.nextChapter = title }

// section records all SQL until the next section or pause.
func (r *transcript) section(name, when string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = &sqlSection{chapter: r.nextChapter, name: name, when: when}
	r.sections = append(r.sections, r.current)
	r.nextChapter = ""
}

func (r *transcript) pause() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current = nil
}

// add records a request. prefix is what precedes an argument's number in text, such as "$".
func (r *transcript) add(text, prefix string, values ...any) {
	request := sqlRequest{text: withExampleValues(text)}
	for i, value := range values {
		switch v := value.(type) {
		case string, []byte:
			value = withExampleValues(fmt.Sprintf("'%s'", v))
		}
		request.arguments = append(request.arguments, fmt.Sprintf("%s%d=%v", prefix, i+1, value))
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != nil {
		r.current.requests = append(r.current.requests, request)
	}
}

// markAsApplication notes that the last request is an example of a handler's own SQL.
func (r *transcript) markAsApplication() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != nil {
		last := &r.current.requests[len(r.current.requests)-1]
		last.text = "/* the application */ " + last.text
	}
}

// format renders all sections, replacing an exact repeat of a long request with a reference.
func (r *transcript) format(t *testing.T) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var file strings.Builder
	firstSection := map[string]string{}
	for _, section := range r.sections {
		if len(section.requests) == 0 {
			t.Errorf("section %q sent no statements", section.name)
		}
		if section.chapter != "" {
			fmt.Fprintf(&file, "\n\n-- %[1]s\n-- %[2]s\n-- %[1]s", strings.Repeat("=", sqlWidth-3), section.chapter)
		}
		fmt.Fprintf(&file, "\n\n-- name: %s\n-- %s\n", section.name, section.when)
		for _, request := range section.requests {
			text := request.format(t)
			if name, ok := firstSection[text]; ok {
				fmt.Fprintf(&file, "\n-- (Here the store sends the SQL for the record from section %q.)\n", name)
				continue
			}
			if len(request.text) > 3*sqlWidth {
				firstSection[text] = section.name
			}
			file.WriteString("\n" + text)
		}
	}
	return file.String()
}

func (r sqlRequest) format(t *testing.T) string {
	text := formatSQL(r.text)
	if withoutSpace(text) != withoutSpace(r.text) {
		t.Errorf("formatSQL() changed more than whitespace:\n%s\n%s", r.text, text)
	}
	text = strings.TrimSuffix(text, ";") + ";\n"
	if count := strings.Count(text, ";\n"); count > 1 {
		text = fmt.Sprintf("-- These %d statements share one round trip.\n%s", count, text)
	}
	if len(r.arguments) > 0 {
		text += fillLines(r.arguments, "-- ") + "\n"
	}
	return text
}

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }
