package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	// pageKey carries the web.Settings to all devices, also to those that are off now.
	pageKey = "edgeraft/web"
	// pageFile keeps them on one device, through a time without a quorum and through the restore of a backup.
	pageFile = "page.json"
	// maxPageFileBytes has room for the longest prefixes, and for closings on thousands of devices.
	maxPageFileBytes = 256 << 10
	// topicPage is the call with which two devices merge their web.Settings.
	topicPage = "page"
)

// pageTask keeps the web page, its key and its file in line with all web.Settings of which this device has heard.
type pageTask struct {
	agent     *agent
	changed   wakeup.Signal
	isCurrent atomic.Bool                  // the device has a leader, and has caught up with it
	present   atomic.Pointer[web.Settings] // is in force; replaced under mu

	mu      sync.Mutex // held while the settings change and the page follows them
	cluster string
	removed bool   // the device is no member any more, so no later closing would reach it
	own     []byte // the newest encoded settings that are not initial; they may be of another cluster

	saving sync.Mutex // held while the file is written, which a stuck disk must not let delay a closing; taken before mu
	saved  []byte
}

func newPageTask(a *agent, cluster raft.ClusterID) *pageTask {
	t := &pageTask{agent: a, changed: wakeup.New()}
	if !cluster.IsZero() {
		t.cluster = cluster.String()
	}
	t.present.Store(&web.Settings{})
	var err error
	if t.saved, err = smallfile.Read(t.path(), maxPageFileBytes); err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("the web page follows only the settings that the cluster has stored", "error", err)
	}
	t.own = t.saved
	return t
}

func (t *pageTask) path() string { return filepath.Join(t.agent.cfg.DataDir, pageFile) }

// update takes the cluster from a status.
func (t *pageTask) update(s api.Status) {
	t.isCurrent.Store(s.Cluster.Leader != "" && !s.Node.Behind)
	t.mu.Lock()
	t.cluster = cmp.Or(s.Cluster.ID, t.cluster)
	t.removed = s.Node.State == "removed"
	t.mu.Unlock()
	t.changed.Wake()
}

// run ignores errors, because the healthTask wakes it again within seconds, and a taken port is a finding.
func (t *pageTask) run(ctx context.Context) error {
	for {
		select {
		case <-t.changed:
		case <-ctx.Done():
			return nil
		}
		_ = t.learn(nil)
		_ = t.save()
		if t.isCurrent.Load() {
			_ = t.publish(ctx)
		}
	}
}

// change puts into force what next makes of the merged settings of this device and of the key.
func (t *pageTask) change(next func(web.Settings) (web.Settings, error)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	inKey, _, _ := t.agent.store.Get(pageKey)
	s, err := next(web.DecodeSettings(t.own, t.cluster).Merge(web.DecodeSettings(inKey, t.cluster)))
	if err != nil {
		return err
	}
	if !s.IsInitial() {
		t.own = s.Encode()
	}
	t.present.Store(&s)
	if t.removed {
		return t.agent.web.Listen(0)
	}
	return t.agent.web.Listen(s.ListensAt())
}

// learn merges the encoded settings of another device.
func (t *pageTask) learn(text []byte) error {
	return t.change(func(s web.Settings) (web.Settings, error) { return s.Merge(web.DecodeSettings(text, s.Cluster)), nil })
}

// save writes the file, unless that is up to date.
func (t *pageTask) save() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	own := t.own
	t.mu.Unlock()
	if bytes.Equal(own, t.saved) {
		return nil
	}
	if err := smallfile.Replace(t.path(), own); err != nil {
		return fmt.Errorf("store the settings of the web page: %w", err)
	}
	t.saved = own
	return nil
}

// publish writes the key, unless that is up to date. If two devices write at once, they merge and write again.
func (t *pageTask) publish(ctx context.Context) error {
	s := t.present.Load()
	inKey, _, _ := t.agent.store.Get(pageKey)
	stored := web.DecodeSettings(inKey, s.Cluster)
	merged := s.Merge(stored).Encode()
	if s.IsInitial() || bytes.Equal(merged, inKey) {
		return nil
	}
	command, err := kv.Put(pageKey, merged, nil)
	return t.agent.changeKey(ctx, command, err)
}

// serve answers the call of a device on which a command was typed. The answer confirms that the change is in force here.
func (t *pageTask) serve(_ context.Context, _ raft.NodeID, request []byte) ([]byte, error) {
	t.changed.Wake()
	if err := errors.Join(t.learn(request), t.save()); err != nil {
		return nil, err
	}
	return t.present.Load().Encode(), nil
}
