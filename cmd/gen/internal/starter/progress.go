package starter

import (
	"context"
	"fmt"
	"io"
	"slices"
)

// slowSteps describes the go commands that compile or download, by an argument that identifies them.
var slowSteps = map[string]string{
	"-deps":   "loading dependencies",
	"-export": "compiling all packages",
	"get":     "upgrading dependencies",
	"run":     "building and running the workspace's generator",
	"tidy":    "resolving requirements",
	"vendor":  "updating the vendor directory",
}

type progressKey struct{}

// WithProgress returns a context that makes [Project.Write] and [Vendor] print a line to w before
// each step that can take minutes in a large module.
func WithProgress(ctx context.Context, w io.Writer) context.Context {
	return context.WithValue(ctx, progressKey{}, w)
}

// announce reports the go command that is about to run in dir, if it is a slow one.
func announce(ctx context.Context, dir string, args []string) {
	w, isWanted := ctx.Value(progressKey{}).(io.Writer)
	i := slices.IndexFunc(args, func(arg string) bool { return slowSteps[arg] != "" })
	if isWanted && i >= 0 {
		fmt.Fprintf(w, "gen: %s in %s\n", slowSteps[args[i]], dir)
	}
}
