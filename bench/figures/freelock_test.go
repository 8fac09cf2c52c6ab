package figures

import (
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// BenchmarkFreeLock compares the three calls for a lock with a put, on a follower.
func BenchmarkFreeLock(b *testing.B) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	cluster := agents.New(b, lab.New(b, 3), 3)
	cluster.Found()
	follower := cluster.Agents[cluster.Leader().Number%3]
	var puts, locks []float64
	for b.Loop() {
		began := time.Now()
		_, err := follower.Put(b.Context(), "k", []byte("v"), client.PutOptions{})
		must(err)
		between := time.Now()
		lock, err := follower.AcquireLock(b.Context(), "x", client.AcquireOptions{Wait: time.Minute})
		must(err)
		_, err = follower.RenewLock(b.Context(), "x", lock.Token)
		must(err)
		must(follower.ReleaseLock(b.Context(), "x", lock.Token))
		puts = append(puts, between.Sub(began).Seconds()*1000)
		locks = append(locks, time.Since(between).Seconds()*1000)
	}
	slices.Sort(puts)
	slices.Sort(locks)
	b.ReportMetric(puts[len(puts)/2], "median-ms/put")
	b.ReportMetric(locks[len(locks)/2], "median-ms/lock")
	b.ReportMetric(locks[len(locks)-1], "worst-ms/lock")
}
