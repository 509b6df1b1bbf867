package bench

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
)

// table returns the results as Markdown.
func (r results) table() string {
	var out strings.Builder
	out.WriteString("| files | request | snapshots | onceberg | without gzip | floor | without gzip / floor | Apache | Apache / without gzip |\n" +
		"|---|---|---:|---:|---:|---:|---:|---:|---:|\n")
	ratio := func(a, b samples) string {
		if len(b) == 0 {
			return ""
		}
		return fmt.Sprintf("%.1f", a.quartile(2)/b.quartile(2))
	}
	for _, storage := range []string{"local", "MinIO"} {
		for _, request := range []string{"append", "load", "load refs"} {
			for _, snapshots := range snapshotCounts {
				of := func(server string) samples { return r[series{storage, request, server, snapshots}] }
				if ours := of("onceberg"); len(ours) > 0 {
					fmt.Fprintf(&out, "| %s | %s | %d | %v | %v | %v | %s | %v | %s |\n", storage, request, snapshots,
						of("gzip"), ours, of("floor"), ratio(ours, of("floor")), of("Apache"), ratio(of("Apache"), ours))
				}
			}
		}
	}
	return out.String()
}

// writePlot writes the medians for local files as an SVG file with logarithmic axes.
func (r results) writePlot(path string) error {
	if len(r[series{"local", "load", "floor", 5000}]) == 0 {
		return nil // -bench selected only MinIO
	}
	var svg strings.Builder
	element := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	y := func(milliseconds float64) float64 { return 190 - 50*math.Log10(milliseconds) }
	element(`<svg xmlns="http://www.w3.org/2000/svg" width="800" height="340" font-family="sans-serif" font-size="13">`)
	element(`<rect width="800" height="340" fill="white"/>`)
	for panel, request := range []string{"append", "load"} {
		element(`<g transform="translate(%d)"><text y="22" font-weight="bold">Server CPU for one %s</text>`, 75+395*panel, request)
		for _, tick := range []float64{0.01, 0.1, 1, 10, 100, 1000} {
			element(`<path d="M0 %.0[1]fh240" stroke="#ddd"/><text x="-8" y="%.0[1]f" dy="4" text-anchor="end">%[2]g ms</text>`, y(tick), tick)
		}
		for i, snapshots := range snapshotCounts {
			element(`<text x="%d" y="310" text-anchor="middle">%d</text>`, 120*i, snapshots)
		}
		labelY := 0.0
		for _, line := range []struct{ server, color string }{{"Apache", "#c55a00"}, {"onceberg", "#0068b0"}, {"floor", "#666"}} {
			points, last := "", 0.0
			for i, snapshots := range snapshotCounts {
				last = y(r[series{"local", request, line.server, snapshots}].quartile(2))
				points += fmt.Sprintf("%d,%.0f ", 120*i, last)
			}
			labelY = max(last+4, labelY+14) // labels must not overlap
			element(`<polyline points="%s" fill="none" stroke="%s" stroke-width="2.5"/>`, points, line.color)
			element(`<text x="248" y="%.0f" fill="%s">%s</text>`, labelY, line.color, line.server)
		}
		element(`<text x="120" y="330" text-anchor="middle">snapshots</text></g>`)
	}
	element(`</svg>`)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(svg.String()), 0o644)
}
