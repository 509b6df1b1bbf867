package stubs

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Summary lists the new files and tells the user what to do next.
func (c *Change) Summary() string {
	var out strings.Builder
	for _, f := range c.files {
		fmt.Fprintln(&out, "created", filepath.Join(c.target.dir, f.Name))
	}
	for _, m := range c.methods {
		if m.IsRequested && m.existsAt != "" {
			fmt.Fprintf(&out, "%s already exists at %s\n", m.ID, m.existsAt)
		}
	}
	if out.Len() == 0 {
		return "Every operation already has a method.\n"
	}
	if loads := c.missingLoads(); len(loads) > 0 {
		fmt.Fprintf(&out, "\nAlso implement %s, which the guard calls to authorize replays and to check whether a change was applied.\n",
			strings.Join(loads, ", "))
	}
	if c.server.isFirstRun() {
		return out.String() + c.firstSteps()
	}
	return out.String() + c.linesToAdd()
}

// missingLoads returns the IDs of the unimplemented loads that the requested operations need.
func (c *Change) missingLoads() []string {
	var ids []string
	for _, op := range c.api.operations {
		needs := func(m method) bool { return m.IsRequested && m.Idempotent && m.Rule.Load == op.Path }
		serves := func(m method) bool { return m.ID == op.ID }
		if op.IsLoad && slices.ContainsFunc(c.methods, needs) && !slices.ContainsFunc(c.methods, serves) {
			ids = append(ids, op.ID)
		}
	}
	return ids
}

func (c *Change) firstSteps() string {
	s := c.server
	text := fmt.Sprintf("\nImplement the methods, and call %s.%s with your guard and authentication.\n", s.Name, s.Mount)
	if slices.ContainsFunc(c.methods, func(m method) bool { return !m.IsRequested }) {
		text += fmt.Sprintf("To serve an operation, uncomment its line in %s.%s.\n", s.Name, s.API)
	}
	if command := vendorCommand(c.target.dir, c.api.packages()["memory"]); command != "" {
		text += fmt.Sprintf("Run %q to add the test's imports to your vendor directory.\n", command)
	}
	return text + "See https://github.com/onceberg/onceberg/blob/main/docs/library/handlers.md#start-from-stubs.\n"
}

// linesToAdd returns the API entries for the new and the requested methods that aren't wired yet.
func (c *Change) linesToAdd() string {
	var lines strings.Builder
	for _, m := range c.methods {
		if !m.isWired && (m.IsRequested || m.existsAt == "") {
			fmt.Fprintf(&lines, "\t%s: %s.%s,\n", m.Field, c.server.apiReceiver, m.Name)
		}
	}
	if lines.Len() == 0 {
		return ""
	}
	return fmt.Sprintf("\nOnce a method is implemented, add its line to the API at %s:\n\n%s", c.server.apiAt, &lines)
}
