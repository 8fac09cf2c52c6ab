package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// Init implements app.Node. It creates a key unless there is one, founds the cluster, and waits
// until the cluster works.
func (a *agent) Init(ctx context.Context) (api.Setup, error) {
	a.setup.Lock()
	defer a.setup.Unlock()
	if a.upgrade().has(pendingName) {
		return api.Setup{}, errAwaitsMigration
	}
	d := a.current()
	if d == nil {
		key, err := initialKey(a.cfg)
		if err != nil {
			return api.Setup{}, err
		}
		if d, err = a.device.start(ctx, key); err != nil {
			return api.Setup{}, err
		}
	}
	cluster := newClusterID()
	if err := d.server.Found(ctx, cluster); err != nil {
		return api.Setup{}, err
	}
	a.log.Info("founded a cluster", "cluster_id", cluster)
	if err := d.server.Barrier(ctx); err != nil {
		return api.Setup{}, fmt.Errorf("wait for the new cluster: %w", err)
	}
	return api.Setup{ClusterID: cluster.String(), Key: d.trust.Invitation().Text()}, nil
}

// Join implements app.Node. It stores the key, with which the device then searches for its
// cluster. A device that was removed from its cluster becomes a new device, because a removed
// member ID is refused until a member admits it again.
func (a *agent) Join(ctx context.Context, r api.JoinRequest) (api.Setup, error) {
	a.setup.Lock()
	defer a.setup.Unlock()
	if r.LeaveCluster != "" {
		return api.Setup{}, a.startOver(ctx, r)
	}
	key, err := parseKey(r.Key)
	if err != nil {
		return api.Setup{}, fmt.Errorf("join: %w", err)
	}
	if d := a.current(); d != nil {
		st, err := d.server.Status(ctx)
		if err != nil {
			return api.Setup{}, err
		}
		if st.Removed {
			return api.Setup{}, a.leave(ctx, st.Cluster, key)
		}
		if d.trust.Invitation().Equal(key) {
			return api.Setup{}, nil
		}
		return api.Setup{}, fmt.Errorf("%w, or waits for one, and has another invitation (%s). If that invitation was wrong, add --replace-key. "+
			"To leave the present cluster, add --as-new --file FILE", raft.ErrAlreadyFounded, a.cfg.KeyFile)
	}
	if err := storeKey(a.cfg, key); err != nil {
		return api.Setup{}, fmt.Errorf("join: %w", err)
	}
	_, err = a.device.start(ctx, key)
	return api.Setup{}, err
}

func parseKey(text string) (seal.Key, error) {
	key, err := seal.ParseKey(text)
	if err != nil {
		return key, fmt.Errorf("%w: %w", app.ErrBadKey, err)
	}
	return key, nil
}

// initialKey returns the key in the configured file, or creates one there.
func initialKey(cfg config.Config) (seal.Key, error) {
	key, err := seal.ReadKeyFile(cfg.KeyFile)
	if errors.Is(err, fs.ErrNotExist) {
		key = seal.NewKey()
		err = storeKey(cfg, key)
	}
	if err != nil {
		return seal.Key{}, fmt.Errorf("make the invitation: %w", err)
	}
	return key, nil
}

// storeKey writes the key to its file. It never replaces another key.
func storeKey(cfg config.Config, key seal.Key) error {
	if err := os.MkdirAll(filepath.Dir(cfg.KeyFile), 0o700); err != nil {
		return fmt.Errorf("make the directory of the key: %w", err)
	}
	return seal.WriteKeyFile(cfg.KeyFile, key, false)
}

func newClusterID() raft.ClusterID {
	var b [16]byte
	rand.Read(b[:]) // never fails: it ends the program instead
	return raft.ClusterIDFrom(b)
}

// foundingConfig returns how this device founds a cluster with others. A device that lost its
// storage may have belonged to a cluster. It joins that one, and does not found another.
func foundingConfig(cfg config.Config, id boltlog.Identity) raft.FoundingConfig {
	f := raft.FoundingConfig{Expect: cfg.BootstrapExpect, Name: cfg.Name, MaxVoters: cfg.MaxVoters}
	if len(id.Replaces) > 0 || (upgrade{cfg: cfg}).has(pendingName) {
		f.Expect = 0
	}
	return f
}

// apiFounding returns the state of a founding for the status, or nil if there is none.
func apiFounding(f *raft.FoundingStatus, self api.Node) *api.Founding {
	if f == nil {
		return nil
	}
	out := &api.Founding{Expect: f.Expect, Heard: []api.Founder{{ID: self.ID, Name: self.Name}}}
	for _, m := range f.Heard {
		out.Heard = append(out.Heard, api.Founder{ID: string(m.ID), Name: m.Name})
	}
	if f.Accepted != nil {
		out.ClusterID = f.Accepted.Cluster.String()
		for _, m := range f.Accepted.Config.Members {
			out.Agreed = append(out.Agreed, api.Founder{ID: string(m.ID), Name: m.Name})
		}
	}
	return out
}
