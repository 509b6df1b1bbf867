package conformance

import (
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Case is a test of one requirement. A case of Run runs for each operation that accepts a key, or once for
// the whole server. A case of RunCatalog runs for one operation.
type Case struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Level Level  `json:"level"`
	// Sentence is the requirement, in our words. Source names the document and
	// the part that states it. The cases of RunCatalog have only a source.
	Sentence string `json:"sentence"`
	Source   string `json:"source"`
	// Server is true if the case runs once for the whole server.
	Server bool `json:"server,omitempty"`
	// SafeRetries is true if the case belongs to the grade "Safe retries". Other cases count for it if they lose data.
	SafeRetries bool `json:"safe_retries,omitempty"`
	// Operation is the operationId of a case of RunCatalog. The ID of such a case is unique only within its operation.
	Operation string `json:"operation,omitempty"`
	// Covers is the type of update or requirement that a case of RunCatalog tests, such as "add-schema", or "".
	Covers string `json:"covers,omitempty"`
	// Link is the URL of the source.
	Link string `json:"link,omitempty"`
}

// Cases returns the cases of Run in the order of the report.
func Cases() []Case { return rest.Map(keys.Descriptions(), newCase) }

func describe(cases []runner.Case) []runner.Description {
	return rest.Map(cases, func(c runner.Case) runner.Description { return c.Description })
}

func newCase(d runner.Description) Case {
	return Case{
		ID: d.ID, Title: d.Title, Level: Level(d.Level), Sentence: d.Sentence, Source: d.Source,
		Server: d.Server, SafeRetries: d.SafeRetries, Operation: d.Operation, Covers: d.Covers, Link: d.Link(),
	}
}

func (c Case) description() runner.Description {
	return runner.Description{
		ID: c.ID, Title: c.Title, Level: runner.Level(c.Level), Sentence: c.Sentence, Source: c.Source,
		Server: c.Server, SafeRetries: c.SafeRetries, Operation: c.Operation, Covers: c.Covers,
	}
}
