package queue

import (
	"flag"
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

var streamReadings = flag.Int("readings", 1_000_000, "the length of the stream of Batches/stream")

const (
	quarters    = 4
	sampleEvery = 1000 // readings
)

// measureStream sends so many readings that the wear includes snapshots, and a leak would show. The cards are quick,
// because a million readings would take minutes on slow ones. The producer never waits, so it fills the queue and the outbox.
func measureStream(b *testing.B) {
	s, cards := foundOnCountingCards(b)
	total := *streamReadings
	var resident [quarters]map[*agents.Agent]int64 // the largest sample
	for quarter := range resident {
		resident[quarter] = map[*agents.Agent]int64{}
	}
	sent := 0
	more := func() bool {
		if sent == total {
			return false
		}
		if sent%sampleEvery == 0 {
			s.sampleMemory(resident[sent*quarters/total])
		}
		sent++
		return true
	}
	var speed rate
	written := cards.written(func() {
		speed.add(total, func() {
			finish := s.startBatchWorker(s.batchWorker())
			s.feed(s.putLines("--outbox"), s.jobs, more)
			finish()
		})
	})
	s.checkLeader()

	s.printDevicesHead(fmt.Sprintf("%d readings through `--lines --outbox` and `--batch %d`, %v a second", total, workerBatch, speed))
	s.printWear("bytes on the card for each job, with snapshots", written, total)
	for quarter, largest := range resident {
		s.printDevices(fmt.Sprint("MiB resident: the most in quarter ", quarter+1), func(a *agents.Agent) string { return mebibytes(largest[a]) })
	}
	s.printDevices("MiB resident: the peak", func(a *agents.Agent) string { return mebibytes(a.Process.PeakMemory()) })
}

func (s *sensor) sampleMemory(largest map[*agents.Agent]int64) {
	for _, a := range s.cluster.Agents {
		kibibytes := lab.Numbers(s.t, fmt.Sprintf("/proc/%d/status", a.Process.PID()))["VmRSS"]
		if len(kibibytes) == 0 {
			s.t.Fatalf("the agent of %s has ended", a)
		}
		largest[a] = max(largest[a], kibibytes[0]<<10)
	}
}

func mebibytes(bytes int64) string { return fmt.Sprint(bytes >> 20) }
