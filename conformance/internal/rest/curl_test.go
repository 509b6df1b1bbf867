package rest

import (
	"strings"
	"testing"
)

func TestLocationsAreReadFromResponses(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"file:/lake/t/00000.metadata.json", "file:/Users/José/My Lake (2)/00000.metadata.json"} {
		body := `{"metadata-location":"` + location + `"}`
		lines := []string{"curl", "curl -d " + Quote(body)}
		linkValues([]Call{{Response: Response{Status: 200, Body: []byte(body)}}, {}}, lines, []string{"metadata-location"})
		if !strings.Contains(lines[1], "$(jq ") {
			t.Errorf("the command reuses the original run's location: %s", lines[1])
		}
	}
}
