package queue

import (
	"fmt"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
)

// BenchmarkSubscribedCommand measures the whole life of one job, in three subscriptions that have a backlog.
func BenchmarkSubscribedCommand(b *testing.B) {
	d := newestDevice(&testing.T{})
	workers := map[string]lock.Held{}
	for i := range 3 {
		name := fmt.Sprint("device-", i)
		d.do(Command{Kind: Subscribe, Queue: name})
		workers[name] = d.session()
	}
	batch := kv.Batch(slices.Repeat([][]byte{make([]byte, 30)}, MaxBatchJobs))
	for range 5 {
		d.apply(batch, nil)
	}
	b.ReportAllocs()
	for b.Loop() {
		d.apply(batch, nil)
		for name, h := range workers {
			first := d.do(Command{Kind: Take, Queue: name, Lock: h.Name, Token: h.Token, Batch: MaxBatchJobs}).ID
			d.do(Command{Kind: Done, Queue: name, ID: first, Receipt: d.index, Last: first + MaxBatchJobs - 1})
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*MaxBatchJobs*len(workers)), "ns/job")
}
