package commitcheck_test

import "testing"

func TestIsRecognizable(t *testing.T) {
	for name, c := range map[string]struct {
		commit string
		want   bool
	}{
		"a create with a UUID":         {commit: create, want: true},
		"a create without a UUID":      {commit: commitOf(assertCreate, setProperty)},
		"a UUID for an existing table": {commit: commitOf("", assignUUID)},
	} {
		if got := parseRequest(t, c.commit).IsRecognizable(); got != c.want {
			t.Errorf("%s: IsRecognizable = %t, want %t", name, got, c.want)
		}
	}
}

func TestFitsAnyTable(t *testing.T) {
	for requirement, want := range map[string]bool{
		assertUUID:                        false,
		assertMain:                        false,
		assertCreate:                      false,
		replace(assertMain, "20", "null"): true,
	} {
		commit := parseRequest(t, commitOf(requirement, setProperty)).Changes[0].Commit
		if got := commit.FitsAnyTable(); got != want {
			t.Errorf("FitsAnyTable with %s = %t, want %t", requirement, got, want)
		}
	}
}
