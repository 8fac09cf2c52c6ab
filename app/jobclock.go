package app

import (
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// maxTimedJobs limits the jobs of a jobClock. Further ones go by cluster time alone.
const maxTimedJobs = 1024

// jobClock measures the age of each job's last start on this device's monotonic clock. Cluster time stands
// still without a quorum, but cron does not: by cluster time alone, an outage would skip the next run.
type jobClock struct {
	mu     sync.Mutex
	starts map[string]seenStart // by onceKey
}

type seenStart struct {
	index raft.Index
	at    time.Time // when this device applied it, so not before the start
}

func (j *jobClock) observe(c kv.Change) {
	for _, e := range c.Events {
		if strings.HasPrefix(e.Key, api.KeyJobRan) {
			j.note(e, c.Index)
		}
	}
}

func (j *jobClock) note(e kv.Event, index raft.Index) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.starts, e.Key)
	if e.Kind != kv.EventPut || len(j.starts) >= maxTimedJobs {
		return
	}
	if j.starts == nil {
		j.starts = map[string]seenStart{}
	}
	j.starts[e.Key] = seenStart{index, time.Now()}
}

// age returns a lower bound for the milliseconds since the start at this index. It is 0 if the start came
// in a snapshot.
func (j *jobClock) age(key string, index raft.Index) raft.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	start, seen := j.starts[key]
	if !seen || start.index != index {
		return 0
	}
	return raft.Time(time.Since(start.at).Milliseconds())
}
