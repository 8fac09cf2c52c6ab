package agent

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/card"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
	"github.com/edgeraft/edgeraft/raft"
)

// openStorage opens the database. If it is damaged or gone, the device gets a new identity, and takes
// its old place in the cluster with that. The other members have all data that it lost.
func openStorage(cfg config.Config, opt boltlog.Options, logger *slog.Logger) (*boltlog.Log, boltlog.Opened, error) {
	db, opened, err := boltlog.Open(cfg.DataDir, opt)
	if !errors.Is(err, boltlog.ErrDamaged) && !errors.Is(err, boltlog.ErrLostDatabase) {
		return db, opened, err
	}
	logger.Error("this device lost its storage; it takes its old place in the cluster with a new identity",
		"error", err, "data_dir", cfg.DataDir, "kept_as", boltlog.DamagedName)
	// Replace overwrites the older of two damaged files, which may be a database of 623af0f.
	if again := (upgrade{cfg, logger}).retire(olderDamagedName, raft.ClusterID{}); again != nil {
		return nil, boltlog.Opened{}, errors.Join(err, again)
	}
	if again := boltlog.Replace(cfg.DataDir, boltlog.DamagedName, opt); again != nil {
		return nil, boltlog.Opened{}, errors.Join(err, again)
	}
	return boltlog.Open(cfg.DataDir, opt)
}

// explainStorage adds the needed space to an error of a full disk, and names a file system that cannot have the database.
func explainStorage(err error, dir string) error {
	if v := storage.Judge(dir); v.Unmappable {
		return fmt.Errorf("%w; %s is on %s, which cannot map a file that is written: put data_dir on UBIFS or ext4", err, dir, v.Name())
	}
	if !errors.Is(err, raft.ErrDiskFull) {
		return err
	}
	return fmt.Errorf("%w; the database needs %s from the start: free that much on the file system of %s, or set another data_dir",
		err, format.Size(boltlog.DefaultPreallocation), dir)
}

// fillStorage adds the state of the disk and of the card. It does not wait for the card: sysfs is in
// memory, and statfs reads memory only.
func (a *agent) fillStorage(s *api.Storage) {
	stats := a.db.Stats()
	s.Disk, s.Saves, s.Written = disk(stats), stats.Saves, written(stats)
	c, err := card.Read(card.Sys, a.cfg.DataDir)
	if err != nil {
		return // the status works without the facts about the card
	}
	if a.inMemory {
		c = api.Card{Kind: card.InMemory, FileSystemBytes: c.FileSystemBytes, FreeBytes: c.FreeBytes}
	}
	s.Card = &c
	s.Forecast = forecast(c, stats)
}

func written(s boltlog.Stats) *api.Written {
	w := &api.Written{
		SinceStart: api.Amount{Bytes: s.Start.Bytes, Syncs: s.Start.Syncs},
		Ever:       api.Amount{Bytes: s.Ever.Bytes, Syncs: s.Ever.Syncs},
		RunningMS:  s.Running.Milliseconds(),
	}
	if len(s.Days) > 0 {
		w.TodayBytes = &s.Days[0]
	}
	return w
}

// forecast predicts the life of the card from all writes since the database was created. It returns
// nil if agents ran for too short a time.
func forecast(c api.Card, s boltlog.Stats) *api.Forecast {
	size := c.Bytes
	if size == 0 && c.Kind != card.InMemory {
		size = c.FileSystemBytes
	}
	return card.Predict(size, s.Ever.Bytes, s.Running)
}

// disk returns whether there is room for the log.
func disk(s boltlog.Stats) *api.Disk {
	d := &api.Disk{Mode: api.DiskOK, FileBytes: s.FileBytes, UnusedBytes: s.FreeBytes, ReserveBytes: s.ReserveBytes}
	switch {
	case s.Full:
		d.Mode = api.DiskFull
	case s.Short:
		d.Mode = api.DiskShort
	}
	return d
}
