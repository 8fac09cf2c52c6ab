package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// joiningName is the file that has the ID of the invitation that `edgeraft join` was given. The key file
// alone does not tell that a cluster exists: people also put a new key there, and then type `init`.
const joiningName = "joining"

const maxJoiningBytes = 64

var errSecondCluster = fmt.Errorf("create a cluster: this device is meant for an existing cluster, and edgeraft status says why it has not joined; "+
	"if that cluster is gone or has never existed, type: sudo edgeraft init --anyway; %w", app.ErrRefused)

// noteJoining records that a key belongs to an existing cluster.
func noteJoining(cfg config.Config, key seal.Key) error {
	if noted, _ := isJoining(cfg, key); noted { // an unreadable file is replaced
		return nil
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return fmt.Errorf("make the data directory: %w", err)
	}
	if err := smallfile.Replace(filepath.Join(cfg.DataDir, joiningName), []byte(key.ID().String())); err != nil {
		return fmt.Errorf("record that this device joins a cluster: %w", err)
	}
	return nil
}

func isJoining(cfg config.Config, key seal.Key) (bool, error) {
	id, err := smallfile.Read(filepath.Join(cfg.DataDir, joiningName), maxJoiningBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read whether this device joins a cluster: %w", err)
	}
	return string(id) == key.ID().String(), nil
}

// refuseSecondCluster returns errSecondCluster if a device without a cluster was told to join with this key.
func refuseSecondCluster(cfg config.Config, key seal.Key) error {
	joining, err := isJoining(cfg, key)
	if joining {
		return errSecondCluster
	}
	return err
}

// refuseSecondCluster also knows whether a member has answered this device, and whether it was one itself.
func (d *device) refuseSecondCluster(ctx context.Context) error {
	st, err := d.server.Status(ctx)
	switch {
	case err != nil:
		return err
	case !st.Cluster.IsZero(), st.Founding != nil:
		return nil // the core refuses, with a better reason
	case len(st.Referrals) > 0, len(d.replaces) > 0:
		return errSecondCluster
	}
	key, _ := d.trust.Invitation()
	return refuseSecondCluster(d.cfg, key)
}
