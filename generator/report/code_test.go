package report_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/report"
)

const desk = `
openapi: 3.1.0
info: {title: Desk, version: "1"}
paths:
  /loans:
    post:
      operationId: lend
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      responses: {"200": {description: done, content: {application/json: {schema: {$ref: "#/components/schemas/Loan"}}}}}
components:
  schemas:
    Code: {type: string}
    Loan:
      required: [id, place]
      properties:
        id: {$ref: "#/components/schemas/Code"}
        place: {type: string}
        days: {type: integer, default: 14}
        grade: {enum: [A+, A, A-]}
        fee: {oneOf: [{type: string}, {type: integer}]}
        shelf: {properties: {due_at: {type: string}, dueAt: {type: integer}}}
`

func TestCompareWithCode(t *testing.T) {
	t.Parallel()
	const breaking, equal = "Go changes that may break your code:\n", "\n\n0 differences"
	for _, c := range []struct {
		old, new, want string
	}{
		{"[id, place]", "[id]", breaking + "changed  field Loan.Place: string -> *string\n"},
		{"days: {type: integer, default: 14}", "", breaking + "removed  field Loan.Days *int64\nremoved  method Loan.GetDays func() int64\n"},
		{"default: 14", "default: 7", breaking + "changed  method Loan.GetDays: default 14 -> default 7\n"},
		{"Code: {type: string}", "Code: {type: integer}", "changed  field Loan.ID: string -> int64\n"},
		{"oneOf: [", "oneOf: [{type: boolean}, ", breaking + "added    field LoanFeeFuncs.LoanFeeBoolean func(LoanFeeBoolean) error\n" +
			"added    method LoanFeeVisitor.VisitLoanFeeBoolean func(LoanFeeBoolean) error\n\nOther"},
		{"shelf:", "rack:", "added    type LoanRack struct\n         with AdditionalProperties, DueAt, DueAt2,"},
		{"name: Idempotency-Key", "name: Desk", "idempotent\n\nIdempotency-Key:\nlend loses the key"},
		{"Idempotency-Key", "PayPal-Request-Id", `const KeyHeader: "Idempotency-Key" -> "Paypal-Request-Id"`},
		{"in: header", "in: header, required: true", "lend: the key becomes required\n"},
		{"name: Idempotency-Key", "name: idempotency-key", "0 differences"},
		{"A+, A, A-", "A", `removed  schemas.Loan.grade.enum: "A+"`},
		{"A+, A, A-", "A-, A, A+", equal},
		{"due_at: {type: string}, dueAt: {type: integer}", "dueAt: {type: integer}, due_at: {type: string}", equal},
		{"{type: string}, {type: integer}]", "{type: integer}, {type: string}]", equal},
	} {
		config := generator.DefaultConfig()
		config.Spec = "desk.yaml"
		d, err := report.CompareWithCode(analyze(t, desk, config), analyze(t, strings.Replace(desk, c.old, c.new, 1), config))
		var text strings.Builder
		if err != nil || d.WriteText(&text) != nil || !strings.Contains(text.String(), c.want) {
			t.Errorf("CompareWithCode replacing %q with %q: error = %v, want nil and %q in:\n%s", c.old, c.new, err, c.want, &text)
		}
	}
}

func TestWriteBrief(t *testing.T) {
	t.Parallel()
	longPath := strings.Repeat("/loans", 30)
	for name, test := range map[string]struct{ old, new, want, omitted string }{
		"a removed struct": {
			old: "shelf:", new: "rack:",
			want: "removed  type LoanShelf struct\n", omitted: "DueAt",
		},
		"a removed enum": {
			old: "grade:", new: "mark:",
			want: "removed  type LoanGrade string\n", omitted: "const LoanGrade",
		},
		"a constant of a remaining type": {
			old: "A+, A, A-", new: "A, A-",
			want: ` LoanGrade = "A+"`, omitted: "Spec changes",
		},
		"a field of a remaining type": {
			old: "days:", new: "weeks:",
			want: "removed  field Loan.Days ", omitted: "Weeks",
		},
		"new properties": {
			old: "days:", new: "late-fee: {type: integer}\n        notes: {type: array, items: {type: string}}\n        days:",
			want: "New fields:\nLoan gains late-fee, notes\n\n", omitted: "LateFee",
		},
		"a removed operation": {
			old: "lend", new: "borrow",
			want: "removed  operations.lend: POST /loans\n         may break clients", omitted: `{"route"`,
		},
		"an added operation with a long path": {
			old: "paths:", new: "paths:\n  " + longPath + `: {get: {operationId: find, responses: {"204": {description: done}}}}`,
			want: "added    operations.find: GET " + longPath + "\n", omitted: `{"route"`,
		},
	} {
		config := generator.DefaultConfig()
		config.Spec = "desk.yaml"
		d, err := report.CompareWithCode(analyze(t, desk, config), analyze(t, strings.Replace(desk, test.old, test.new, 1), config))
		if err != nil {
			t.Fatal(err)
		}
		var brief, full strings.Builder
		if err := errors.Join(d.WriteBrief(&brief), d.WriteText(&full)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(brief.String(), test.want) || strings.Contains(brief.String(), test.omitted) {
			t.Errorf("%s: want %q but not %q in:\n%s", name, test.want, test.omitted, &brief)
		}
		if !strings.Contains(full.String(), test.omitted) {
			t.Errorf("%s: want %q in the full output:\n%s", name, test.omitted, &full)
		}
	}
}
