package generated

import (
	"encoding/json"
	"testing"
)

func TestNames(t *testing.T) {
	grades := []LoanGrade{LoanGradeAPlus, LoanGradeA, LoanGradeAMinus, LoanGradeInRepair, LoanGradeEmpty, LoanGradeLessEqual, LoanGrade図書}
	wantJSON(t, nil, grades, `["A+","A","A-","IN_REPAIR","","<=","図書"]`)
	others := []any{LoanLevelMinus1, LoanLevel9007199254740993, LoanRatio1Dot5, LoanRatio15, LoanStateOpen, LendSortDesc}
	wantJSON(t, nil, others, `[-1,9007199254740993,1.5,15,"open","desc"]`)
	wantJSON(t, nil, []any{LoanFeeInteger(1), LoanFeeWithCents{}, FilmsItem{}}, `[1,{"cents":0},{"reel":""}]`)
}

func TestAbsentDiffersFromEmpty(t *testing.T) {
	text, err := json.Marshal([]Loan{{}, {ShelfIDs: []int64{}}})
	wantJSON(t, err, json.RawMessage(text), `[{},{"shelf-ids":[]}]`)
}

func TestUnknownMembersSurviveAChange(t *testing.T) {
	loan := parse[Loan](t, `{"readers":[{"card":"a","Card":1e400},{"x":null},{}],"y":[1]}`)
	loan.Readers[0].Card, loan.Readers[2].Card = "b", "c"
	text, err := json.Marshal(loan)
	wantJSON(t, err, json.RawMessage(text), `{"readers":[{"card":"b","Card":1e400},{"card":"","x":null},{"card":"c"}],"y":[1]}`)
}

func TestAbsentRequiredPropertyIsSent(t *testing.T) {
	wantResponse(t, parse[Loan](t, `{"readers":[{}]}`), `{"readers":[{"card":""}]}`)
}

func TestUnknownMemberHidesNoError(t *testing.T) {
	reader := parse[Reader](t, `{"card":"a","z":[1, 2]}`)
	reader.AdditionalProperties["broken"] = json.RawMessage("{")
	if text, err := reader.MarshalJSON(); err == nil {
		t.Errorf("no error for %s", text)
	}
}
