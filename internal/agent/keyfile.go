package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/trust"
)

// readKeyFile returns the content of the key file, or zero if the device can start without it.
func (a *agent) readKeyFile() (seal.Key, error) {
	switch {
	case a.keepsInvitation:
		key, _ := readKeyCopy(a.cfg.KeyFile) // a finding reports the error
		return key, nil
	case a.founded: // the other members send the invitation
		return readKeyCopy(a.cfg.KeyFile)
	}
	return seal.ReadKeyFile(a.cfg.KeyFile)
}

// readKeyCopy is seal.ReadKeyFile, but returns zero for a file that is missing or empty.
func readKeyCopy(path string) (seal.Key, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return seal.Key{}, nil
	}
	if err == nil && isEmptyFile(info) {
		return seal.Key{}, nil
	}
	return seal.ReadKeyFile(path)
}

func isEmptyFile(info fs.FileInfo) bool { return info.Mode().IsRegular() && info.Size() == 0 }

// offlineTrust returns the invitation's keeper while no agent runs. It leaves out what it cannot read,
// because its callers also serve to repair those files.
func offlineTrust(ctx context.Context, cfg config.Config) *trust.Keeper {
	in, err := boltlog.Inspect(ctx, cfg.DataDir)
	c := trustConfig(cfg, in.Identity)
	if errors.Is(err, boltlog.ErrDamaged) || errors.Is(err, boltlog.ErrLostDatabase) {
		c.HadOtherID = true // as from its next start
	}
	inFile, _ := seal.ReadKeyFile(cfg.KeyFile)
	return trust.Offline(c, inFile)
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
