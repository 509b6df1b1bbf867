package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// BenchmarkPlanning reports the CPU time and the peak memory of a new server for one scan with eight parallel fetches.
func BenchmarkPlanning(b *testing.B) {
	for _, shape := range []testtable.Shape{
		{Files: 4000, PerManifest: 2000, Columns: 30},
		{Files: 40_000, PerManifest: 2000, Columns: 30},
		{Files: 400_000, PerManifest: 2000, Columns: 30},
		{Files: 400_000, PerManifest: 400_000, Columns: 30},
		{Files: 400_000, PerManifest: 2000, Columns: 30, Deletes: true},
	} {
		b.Run(fmt.Sprintf("%d-by-%d-deletes-%v", shape.Files, shape.PerManifest, shape.Deletes), func(b *testing.B) {
			s := startOnceberg(b, newStorage(b.TempDir(), ""))
			dir := s.storage.location + "/n/t"
			check(b, os.MkdirAll(dir, 0o700))
			check(b, os.WriteFile(dir+"/0.metadata.json", []byte(shape.Write(b, dir)), 0o600))
			s.send(b, "POST", s.url+"/v1/namespaces", `{"namespace":["n"]}`, plain)
			s.send(b, "POST", s.url+"/v1/namespaces/n/register", `{"name":"t","metadata-location":"`+dir+`/0.metadata.json"}`, plain)
			before := s.cpuTime(b)
			for b.Loop() {
				if files := planScan(b, s.url+"/v1/namespaces/n/tables/t"); files != shape.Files {
					b.Fatalf("the plan has %d files, want %d", files, shape.Files)
				}
			}
			b.ReportMetric((s.cpuTime(b)-before).Seconds()/float64(b.N), "cpu-s/op")
			s.reportPeakMemory(b)
		})
	}
}

// planScan fetches all parts of a plan, and returns the number of files.
func planScan(b *testing.B, table string) int {
	var files atomic.Int64
	var fetches sync.WaitGroup
	running := make(chan struct{}, 8)
	var fetch func(path, body string)
	fetch = func(path, body string) {
		running <- struct{}{}
		defer func() { <-running }()
		response, err := client.Post(table+path, "application/json", strings.NewReader(body))
		if err != nil {
			b.Error(err)
			return
		}
		defer response.Body.Close()
		var part struct {
			Files []struct{} `json:"file-scan-tasks"`
			Tasks []string   `json:"plan-tasks"`
		}
		if err := json.NewDecoder(response.Body).Decode(&part); err != nil || response.StatusCode != 200 {
			b.Errorf("plan request returned %s with decoding error %v, want 200", response.Status, err)
		}
		files.Add(int64(len(part.Files)))
		for _, task := range part.Tasks {
			fetches.Go(func() { fetch("/tasks", `{"plan-task":"`+task+`"}`) })
		}
	}
	fetch("/plan", "{}")
	fetches.Wait()
	return int(files.Load())
}
