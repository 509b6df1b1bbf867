package emit

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/spelling"
	"github.com/onceberg/onceberg/generator/plan"
)

// success mirrors codec.Success. Type is the Go type of the body.
type success struct {
	Status          int
	MediaType, Type string
	Nullable        bool
}

// successesOf returns an operation's success responses sorted by status, or nil if they all use the
// default status.
func successesOf(d *document.Document, p plan.Operation, op codegen.OperationDefinition) []success {
	responses := d.Root.At("paths", p.Path, strings.ToLower(p.Method), "responses")
	var list []success
	for _, response := range op.Responses {
		if !strings.HasPrefix(response.StatusCode, "2") {
			continue
		}
		status, err := strconv.Atoi(response.StatusCode)
		if err != nil { // 2XX covers the statuses that aren't declared individually
			status = http.StatusOK
			for responses.Has(strconv.Itoa(status)) {
				status++
			}
		}
		if len(response.Contents) == 0 {
			list = append(list, success{Status: status})
		}
		for _, content := range response.Contents {
			schema := d.Resolve(responses.Get(response.StatusCode)).At("content", content.ContentType, "schema")
			nullable := spelling.DeclaresNull(d.Resolve(schema))
			if status == p.Status {
				nullable = p.NullResult
			}
			list = append(list, success{status, content.ContentType, bodyType(content.ContentType, content.Schema), nullable})
		}
	}
	if !slices.ContainsFunc(list, func(s success) bool { return s.Status != p.Status }) {
		return nil
	}
	slices.SortStableFunc(list, func(a, b success) int { return a.Status - b.Status })
	return list
}
