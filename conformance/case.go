package conformance

import (
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Case is a test of one requirement. It runs for each operation that accepts a key, or once for
// the whole server.
type Case struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Level Level  `json:"level"`
	// Sentence is the requirement, quoted from the specification. Source names the document and
	// the part that contains the sentence.
	Sentence string `json:"sentence"`
	Source   string `json:"source"`
	// Server is true if the case runs once for the whole server.
	Server bool `json:"server,omitempty"`
	// SafeRetries is true if the case belongs to the grade "Safe retries".
	SafeRetries bool `json:"safe_retries,omitempty"`
}

// Cases returns the cases of Run in the order of the report.
func Cases() []Case { return convert(keys.Descriptions(), newCase) }

func newCase(d runner.Description) Case {
	return Case{
		ID: d.ID, Title: d.Title, Level: Level(d.Level), Sentence: d.Sentence, Source: d.Source,
		Server: d.Server, SafeRetries: d.SafeRetries,
	}
}

func (c Case) description() runner.Description {
	return runner.Description{
		ID: c.ID, Title: c.Title, Level: runner.Level(c.Level), Sentence: c.Sentence, Source: c.Source,
		Server: c.Server, SafeRetries: c.SafeRetries,
	}
}
