//go:build unix

package main

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/spec"
)

// scalingCases return two versions of a spec whose size is proportional to scale.
var scalingCases = []struct {
	name  string
	specs func(tb testing.TB, scale int) (old, new string)
}{
	{"iceberg", func(tb testing.TB, scale int) (string, string) {
		old := icebergCopies(tb, scale)
		return old, strings.ReplaceAll(old, `"int64"`, `"int32"`)
	}},
	{"operations", func(_ testing.TB, scale int) (string, string) {
		old := syntheticSpec(100*scale, 1)
		return old, old
	}},
	{"schemas", func(_ testing.TB, scale int) (string, string) {
		old := syntheticSpec(1, 100*scale)
		return old, old
	}},
	{"changes", func(_ testing.TB, scale int) (string, string) {
		old := syntheticSpec(50*scale, 50*scale)
		return old, strings.NewReplacer("/v1/", "/v2/", "int64", "int32", "Idempotency-Key", "Other").Replace(old)
	}},
}

// icebergCopies returns a spec with n independent copies of Iceberg's paths and components.
func icebergCopies(tb testing.TB, n int) string {
	parse := func(text []byte) *document.Node {
		d, _, err := document.Load("iceberg", text)
		if err != nil {
			tb.Fatal(err)
		}
		return d.Root
	}
	root := parse(spec.Document())
	original := root.JSON()
	names := regexp.MustCompile(`(#/components/\w+/|"operationId":")[^"]+`)
	for i := 2; i <= n; i++ {
		suffix := fmt.Sprint("V", i)
		next := parse(names.ReplaceAll(original, []byte("${0}"+suffix)))
		for path, item := range next.Get("paths").Members() {
			root.Get("paths").Set(strings.Replace(path, "/v1/", fmt.Sprintf("/v%d/", i), 1), item)
		}
		for section, components := range next.Get("components").Members() {
			for name, component := range components.Members() {
				root.At("components", section).Set(name+suffix, component)
			}
		}
	}
	return string(root.JSON())
}

// syntheticSpec returns a spec with a GET and a keyed POST on each path. Its schemas form a binary tree.
func syntheticSpec(paths, schemas int) string {
	const path = `
  /v1/shops%[1]d/{shop}:
    parameters: [{name: shop, in: path, required: true, schema: {type: string}}]
    get: {operationId: get%[1]d, responses: {"204": {description: found}}}
    post:
      operationId: update%[1]d
      parameters: [{name: Idempotency-Key, in: header, schema: {type: string}}]
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/ApiItem%[2]d"}}}}
      responses: {"204": {description: done}}`
	const schema = `
    ApiItem%d:
      type: object
      properties:
        count: {type: integer, format: int64}
        state: {type: string, enum: [open, closed]}
        label: {oneOf: [{type: string}, {type: boolean}]}`
	const child = `
        part%d: {$ref: "#/components/schemas/ApiItem%[1]d"}`

	var text strings.Builder
	text.WriteString("openapi: 3.1.0\ninfo: {title: Shops, version: '1'}\npaths:")
	for i := range paths {
		fmt.Fprintf(&text, path, i, i%schemas)
	}
	text.WriteString("\ncomponents:\n  schemas:")
	for i := range schemas {
		fmt.Fprintf(&text, schema, i)
		for j := 2*i + 1; j <= 2*i+2 && j < schemas; j++ {
			fmt.Fprintf(&text, child, j)
		}
	}
	return text.String()
}

// scalingCommands returns the arguments of gen and gen diff for two versions of a spec.
func scalingCommands(tb testing.TB, old, new string) map[string][]string {
	oldFile := writeInput(tb, "old.yaml", old)
	newFile := writeInput(tb, "new.yaml", new)
	return map[string][]string{
		"gen":  {"--spec", oldFile, "--out", tb.TempDir()},
		"diff": {"diff", oldFile, newFile},
	}
}

// cost is the CPU time and the number of allocations that one command uses.
type cost struct {
	cpu         time.Duration
	allocations uint64
}

func measure(tb testing.TB, args []string) cost {
	total := func() cost {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			tb.Fatal(err)
		}
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		return cost{time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), memory.Mallocs}
	}
	runtime.GC()
	before := total()
	if r := gen("", args...); r.code != exitOK {
		tb.Fatal(r.stderr)
	}
	after := total()
	return cost{after.cpu - before.cpu, after.allocations - before.allocations}
}

// BenchmarkScaling reports how much more CPU time a spec ten times as large needs. The target ratio
// is at most 12. The two sizes alternate so that machine load affects both.
//
//	go test ./cmd/gen -run '^$' -bench Scaling -benchtime 2x
//
// On two cores of a virtual AMD EPYC, the ratios are:
//
//	original spec                               gen   gen diff
//	Iceberg's                                   10.7  9.4
//	200 operations                              11.2  10.2
//	100 schemas                                 9.0   10.8
//	100 operations and 50 schemas, all changed  8.6   10.0
func BenchmarkScaling(b *testing.B) {
	for _, c := range scalingCases {
		old, new := c.specs(b, 1)
		small := scalingCommands(b, old, new)
		old, new = c.specs(b, 10)
		large := scalingCommands(b, old, new)
		for _, command := range []string{"gen", "diff"} {
			b.Run(c.name+"/"+command, func(b *testing.B) {
				measure(b, small[command]) // one-time initialization would flatter the ratio
				var smallCPU, largeCPU time.Duration
				for b.Loop() {
					smallCPU += measure(b, small[command]).cpu
					largeCPU += measure(b, large[command]).cpu
				}
				b.ReportMetric(float64(smallCPU.Milliseconds())/float64(b.N), "cpu-ms-1x")
				b.ReportMetric(float64(largeCPU.Milliseconds())/float64(b.N), "cpu-ms-10x")
				b.ReportMetric(float64(largeCPU)/float64(smallCPU), "ratio")
			})
		}
	}
}

// TestHeavyDiffScalesLinearly counts allocations, which don't depend on the machine's speed. The count
// covers the whole process, so the test must not run in parallel.
func TestHeavyDiffScalesLinearly(t *testing.T) {
	allocations := func(size int) uint64 {
		old := syntheticSpec(size, size)
		commands := scalingCommands(t, old, strings.ReplaceAll(old, "/v1/", "/v2/"))
		return measure(t, commands["diff"]).allocations
	}
	if small, large := allocations(10), allocations(100); large > 12*small {
		t.Errorf("%d allocations for 10 paths and schemas, but %d for 100", small, large)
	}
}
