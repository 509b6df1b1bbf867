package generated

import (
	"context"
	"testing"
)

// TestChosenNames runs with the settings that apply each x-go-name.
func TestChosenNames(t *testing.T) {
	api := API{
		Annotate: func(_ context.Context, in AnnotateInput) error {
			if *in.Order != 1 || *in.SortBy != "age" || *in.Body.State != NoteStateBusy || NoteStateInUse != "in_use" {
				t.Errorf("a value is in the wrong field or constant: %+v", in)
			}
			return nil
		},
		AddNote: func(context.Context, AddNoteInput) error { return nil },
	}
	post(t, api, "/notes?sortBy=1&sort_by=age", "Content-Type: application/json", `{"state":"inUse"}`, "<204>")
}
