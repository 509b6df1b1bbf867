package conformance

import (
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Case tests one requirement. In Run, a case runs either for every operation that accepts a key or
// once for the whole server. In RunCatalog, it runs for a single operation.
type Case struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Level Level  `json:"level"`
	// Sentence paraphrases the requirement, and Source names the document and section that state
	// it. RunCatalog cases have only a Source.
	Sentence string `json:"sentence"`
	Source   string `json:"source"`
	// Server is true if the case runs once for the whole server.
	Server bool `json:"server,omitempty"`
	// SafeRetries is true if the case counts toward the "Safe retries" grade. Other cases count
	// toward it only if they lose data; see Grade.
	SafeRetries bool `json:"safe_retries,omitempty"`
	// Operation is the operationId of a RunCatalog case, whose ID is unique only within that
	// operation.
	Operation string `json:"operation,omitempty"`
	// Covers is the update or requirement type that a RunCatalog case tests, such as "add-schema",
	// or "".
	Covers string `json:"covers,omitempty"`
	// Link is the URL of the source.
	Link string `json:"link,omitempty"`
}

// Cases returns Run's cases in report order.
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
