package sequence

import "testing"

func TestEveryActionHasALabel(t *testing.T) {
	t.Parallel()
	for id := range actions {
		if actionLabels[id] == "" {
			t.Errorf("action %s has no label", id)
		}
	}
}
