package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/compat/firstrelease"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
	"github.com/edgeraft/edgeraft/raft"
)

// errAwaitsMigration keeps a device with data of release 0.1 from founding an empty cluster.
var errAwaitsMigration = fmt.Errorf("create a cluster: this device has data of release 0.1; see edgeraft migrate --help: %w", app.ErrRefused)

// Migrated is the result of Migrate.
type Migrated struct {
	File  string     `json:"file"`  // that has the newest log
	Index raft.Index `json:"index"` // of its last entry
	// Already means that this device is in the migrated cluster, and that nothing was changed.
	Already bool `json:"already,omitempty"`
	// Backup is the file with the old state, if this device is in an unrelated cluster by now.
	Backup string `json:"backup,omitempty"`
}

// Migrate chooses the newest among this device's log of release 0.1 and those of others, and leaves it
// for the agent, which may be running. Unless withoutMajority is set, the logs must be those of a
// majority of the voters.
func Migrate(ctx context.Context, cfg config.Config, others []*os.File, withoutMajority bool) (Migrated, error) {
	u := upgrade{cfg: cfg}
	own := u.files(pendingName + "*")
	if len(own) == 0 {
		return Migrated{}, fmt.Errorf("there is no %s; run this on a former member, after the new agent has started there", u.path(pendingName))
	}
	files := slices.Clone(others)
	for _, path := range own {
		f, err := os.Open(path)
		if err != nil {
			return Migrated{}, err
		}
		defer f.Close()
		files = append(files, f)
	}
	logs, images, err := readOldLogs(files)
	if err != nil {
		return Migrated{}, err
	}
	newest, noMajority := firstrelease.Newest(logs...)
	if newest == nil {
		return Migrated{}, noMajority
	}
	present, err := boltlog.Inspect(ctx, cfg.DataDir)
	if err != nil {
		return Migrated{}, err
	}
	chosen := slices.Index(logs, newest)
	m := Migrated{File: files[chosen].Name(), Index: newest.End().Index}
	switch {
	case continues(present.Stored.State.Cluster, newest):
		m.Already = true
	case noMajority != nil && !withoutMajority:
		err = fmt.Errorf("%w; if they are lost for good, give --without-majority", noMajority)
	case boltlog.Blank(present.Stored):
		err = smallfile.Replace(u.path(chosenName), images[chosen])
	default:
		m.Backup, err = u.writeBackup(newest)
	}
	return m, err
}

// readOldLogs returns the log and the bytes of each file. A file may be a pipe.
func readOldLogs(files []*os.File) (logs []*firstrelease.Log, images [][]byte, err error) {
	for _, f := range files {
		image, err := io.ReadAll(io.LimitReader(f, boltlog.MaxFileSize+1))
		if err != nil {
			return nil, nil, err
		}
		l, err := firstrelease.Read(bytes.NewReader(image), int64(len(image)))
		if errors.Is(err, boltlog.ErrDamaged) { // whose advice is for the agent's own database
			err = errors.New("not an intact database; copy it again, or take that of another device")
		}
		if err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", f.Name(), err)
		}
		logs = append(logs, l)
		images = append(images, image)
	}
	return logs, images, nil
}
