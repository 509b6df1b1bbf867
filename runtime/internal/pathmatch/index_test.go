package pathmatch_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

func TestIndex(t *testing.T) {
	t.Parallel()
	var index pathmatch.Index
	for id, pattern := range []string{"a", "a/{}", "a/b", "{}/b", "a/b", "a/{}/c", "c/"} {
		index.Add(id, strings.Split(pattern, "/"))
	}
	for path, want := range map[string][]int{
		"":        nil,
		"b":       nil,
		"c":       nil,
		"c/":      {6},
		"a":       {0},
		"a/":      {0, 1},
		"a/{}":    {0, 1},
		"a/b":     {0, 1, 2, 3, 4},
		"x/b/c":   {3},
		"a/x/c/d": {0, 1, 5},
	} {
		got := index.AppendMatches(nil, pathmatch.AppendSegments(nil, path))
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%q matches the patterns %v, want %v", path, got, want)
		}
	}
}

func TestAppendSegments(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"", "/", "//", "a", "/a/é", "/a//b/"} {
		if got, want := pathmatch.AppendSegments(nil, path), strings.Split(path, "/"); !slices.Equal(got, want) {
			t.Errorf("%q has the segments %q, want %q", path, got, want)
		}
	}
}
