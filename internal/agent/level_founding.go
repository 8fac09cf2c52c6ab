package agent

import (
	"context"
	"path/filepath"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

// founderName is a file with the ID of the cluster that this device has founded. It exists until the level of that
// cluster is settled, because after a restart nothing else tells a new cluster from an upgraded one.
const founderName = "founder"

// markFounder must precede the Save of a cluster's first entry.
func markFounder(dataDir string, cluster raft.ClusterID) error {
	return smallfile.Replace(filepath.Join(dataDir, founderName), []byte(cluster.String()))
}

// founderTask gives a cluster that this device has founded the highest level. The first entry cannot have that level,
// because a joint founding may include earlier releases.
type founderTask struct {
	agent   *agent
	founded wakeup.Signal // the first entry is being saved
	tried   chan struct{} // closed after the first attempt
	raising atomic.Bool   // from the founding until the end of the first attempt
}

func newFounderTask(a *agent) *founderTask {
	t := &founderTask{agent: a, founded: wakeup.New(), tried: make(chan struct{})}
	cluster := a.opened.Stored.State.Cluster.String()
	if marked, err := smallfile.Read(t.path(), int64(len(cluster))); err == nil && string(marked) == cluster {
		t.begin()
	}
	return t
}

func (t *founderTask) path() string { return filepath.Join(t.agent.cfg.DataDir, founderName) }

func (t *founderTask) begin() {
	t.raising.Store(true)
	t.founded.Wake()
}

func (t *founderTask) run(ctx context.Context) error {
	a := t.agent
	for _, step := range []<-chan struct{}{t.founded, a.device.running} {
		select {
		case <-step:
		case <-ctx.Done():
			return nil
		}
	}
	settled := t.settle(ctx)
	t.raising.Store(false)
	close(t.tried)
	for !settled {
		if !clock.Sleep(ctx, a.cfg.Pace().Stretch(judgeSoon)) {
			return nil
		}
		settled = t.settle(ctx)
	}
	if err := smallfile.Remove(t.path()); err != nil {
		a.log.Warn("the mark of the founding stays until the next start", "error", err)
	}
	return nil
}

// settle reports whether the cluster has the highest level now, or goes without it because of an earlier release.
func (t *founderTask) settle(ctx context.Context) bool {
	a := t.agent
	level := lock.KnownLevel()
	// UseLevel would first wait for the reports of the members, which take some heartbeats.
	if a.locks.State().Level() >= level || a.raiseBehindBar(ctx, level) == nil {
		return true
	}
	f, err := a.facts(ctx)
	older, _ := f.Below(level)
	return err == nil && len(older) > 0
}

// refusal keeps earlier releases from joining between the founding and its level.
func (t *founderTask) refusal(j raft.Join) string {
	if t.raising.Load() && j.Level < lock.KnownLevel() {
		return server.RefusedOldRelease
	}
	return ""
}

// founderLog notices a founding. With or without other founders, the first entry of the log then names this device.
type founderLog struct {
	*boltlog.Log
	task *founderTask
}

func (l founderLog) Save(s raft.Save) error {
	a := l.task.agent
	if len(s.Entries) == 0 || s.Entries[0].Index != 1 || s.Entries[0].Kind != raft.EntryConfig || a.founded {
		return l.Log.Save(s)
	}
	if _, isFounder := s.Entries[0].Config.Member(a.opened.Identity.ID); isFounder {
		if err := markFounder(a.cfg.DataDir, s.State.Cluster); err != nil { // only a restart needs the mark
			a.log.Warn("the founding is not marked", "error", err)
		}
		l.task.begin()
	}
	return l.Log.Save(s)
}
