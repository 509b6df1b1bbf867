package largetable_test

import (
	"encoding/json"
	"slices"
	"syscall"
	"testing"
)

// BenchmarkLargeTable reports the median CPU time of a request for a 2 MB table. It compares that
// with a single json.Unmarshal of the snapshot IDs, and with the same request for tables a tenth
// and ten times the size.
//
//	go test ./tests/largetable -run '^$' -bench . -benchtime 31x -cpu 1
//
// Before the guard, the client or the proxy forwards a conflict, it loads the table and searches
// for the commit. With 2,500 snapshots on a virtual AMD EPYC, this adds about 7 ms to the load, or
// 0.3 times the cost of the json.Unmarshal. A successful commit costs about half as much. Both
// costs grow linearly with the table's size.
func BenchmarkLargeTable(b *testing.B) {
	small := metadataWith(250)
	medium := metadataWith(2_500)
	large := metadataWith(25_000)
	unmarshal := func() {
		var table struct {
			Snapshots []struct {
				ID int64 `json:"snapshot-id"`
			}
		}
		json.Unmarshal(medium, &table)
	}
	for _, s := range scenarios {
		b.Run(s.name, func(b *testing.B) {
			steps := []func(){s.prepare(b, small), s.prepare(b, medium), s.prepare(b, large), unmarshal}
			times := make([][]float64, len(steps))
			for b.Loop() {
				for i, step := range steps {
					start := cpuMilliseconds()
					step()
					times[i] = append(times[i], cpuMilliseconds()-start)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(times[1]), "cpu-ms")
			b.ReportMetric(median(times[1])/median(times[3]), "unmarshals")
			b.ReportMetric(median(times[1])/median(times[0]), "2MB/200kB")
			b.ReportMetric(median(times[2])/median(times[1]), "20MB/2MB")
		})
	}
}

func cpuMilliseconds() float64 {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
