package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// ProblemType is the media type of RFC 9457 problem details.
const ProblemType = "application/problem+json"

// ErrorResponse is an error response with a JSON body.
type ErrorResponse struct {
	// Status is as in the spec, such as 404, 4XX or default.
	Status, MediaType string
}

// setErrorResponses sets op.ErrorResponses. Iceberg's operations need none, because runtime.Error
// already has their format.
func (b *builder) setErrorResponses(op *Operation, node *document.Node) {
	if b.isIceberg {
		return
	}
	for status, response := range node.Get("responses").Members() {
		hasErrorStatus := status >= "4" && status < "6"
		if !hasErrorStatus && !response.IsErrorResponse() {
			continue
		}
		for mediaType, media := range b.doc.Resolve(response).Get("content").Members() {
			if IsJSON(mediaType) && media.Has("schema") {
				op.ErrorResponses = append(op.ErrorResponses, ErrorResponse{status, mediaType})
				break
			}
		}
	}
	slices.SortFunc(op.ErrorResponses, func(a, b ErrorResponse) int { return strings.Compare(a.Status, b.Status) })
}

// setErrorMediaTypes gives each operation the media type of its first error response, falling back
// to another operation's.
func setErrorMediaTypes(p *Plan) {
	common := ""
	for i, op := range p.Operations {
		if len(op.ErrorResponses) > 0 && !op.OAuthErrors {
			p.Operations[i].ErrorMediaType = op.ErrorResponses[0].MediaType
			common = cmp.Or(common, op.ErrorResponses[0].MediaType)
		}
	}
	for i, op := range p.Operations {
		if op.ErrorMediaType == "" && !op.OAuthErrors {
			p.Operations[i].ErrorMediaType = common
		}
	}
}
