package firstrelease

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// converted is a log in today's encoding, without members, and the state at its end.
type converted struct {
	snapshot *raft.Snapshot
	entries  []raft.Entry
	last     raft.Entry
	app      *envelope.App
	store    *kv.Store
}

// convert converts all entries, also those beyond the stored commit index: that is only a lower
// bound, so they may have been acknowledged.
func (l *Log) convert() (*converted, error) {
	if l.End().Index == 0 {
		return nil, errors.New("the log is empty")
	}
	c := &converted{store: kv.New(kv.Options{})}
	c.app = envelope.New(lock.New(c.store))
	var rs restores
	if s := l.stored.Snapshot; s != nil {
		state, err := convertState(rs.readSnapshot(s.Data))
		if err == nil {
			err = c.app.Restore(state)
		}
		if err != nil {
			return nil, fmt.Errorf("convert the snapshot: %w", err)
		}
		c.last = raft.Entry{Index: s.Index, Term: s.Term, Time: s.Time}
		c.compact()
	}
	for _, old := range l.tail() {
		e, err := convertEntry(old)
		if err != nil {
			return nil, fmt.Errorf("convert entry %d: %w", old.Index, err)
		}
		c.app.Apply(e)
		c.entries = append(c.entries, e)
		c.last = e
		if restored := rs.apply(old); restored != nil {
			restored.replace(c.app, old)
			c.compact()
		}
	}
	return c, nil
}

// compact replaces the entries so far by a snapshot.
func (c *converted) compact() {
	data := c.app.Snapshot()
	c.snapshot = &raft.Snapshot{Index: c.last.Index, Term: c.last.Term, Time: c.last.Time, Data: data, Sum: crc32.Checksum(data, castagnoli)}
	c.entries = nil
}

// Import returns the one Save that gives a blank database this log, as a cluster whose only
// member is self. The commands, of package envelope, are appended to the log.
func (l *Log) Import(self raft.Member, cluster raft.ClusterID, commands ...[]byte) (raft.Save, error) {
	c, err := l.convert()
	if err != nil {
		return raft.Save{}, err
	}
	self.Role = raft.Voter
	config := &raft.Configuration{Members: []raft.Member{self}}
	save := raft.Save{Seq: 1, First: 1, Snapshot: c.snapshot, Entries: c.entries}
	if s := save.Snapshot; s != nil {
		s.Config = config
		s.ConfigIndex = s.Index
		save.Reset = true
		save.First = s.Index + 1
	} else { // the first entry of a log is its founding configuration
		save.Entries[0].Kind = raft.EntryConfig
		save.Entries[0].Config = config
	}
	save.State = raft.HardState{Cluster: cluster, Term: l.stored.State.Term + 1, Commit: c.last.Index}
	for i, command := range commands {
		save.Entries = append(save.Entries, raft.Entry{
			Index: c.last.Index + raft.Index(i+1), Term: save.State.Term, Time: c.last.Time, Kind: raft.EntryCommand, Data: command,
		})
	}
	return save, nil
}

// Backup returns the state at the end of the log as a backup file.
func (l *Log) Backup(taken time.Time) ([]byte, error) {
	c, err := l.convert()
	if err != nil {
		return nil, err
	}
	self, _ := l.Config().Member(l.Device)
	return backupFile(backup.Header{
		Edgeraft: "623af0f", Cluster: l.ClusterName, ClusterID: l.Cluster().String(), Device: self.Name,
		Index: uint64(c.last.Index), Term: uint64(c.last.Term), TimeMS: uint64(c.last.Time),
		Taken: taken.UTC().Format(time.RFC3339), Keys: uint64(c.store.Stats().Keys),
	}, c.app.Backup())
}

func backupFile(h backup.Header, state []byte) ([]byte, error) {
	before, after, _, err := backup.Encode(h, state)
	return slices.Concat(before, state, after), err
}

// ConvertBackup converts a backup file of release 0.1, in memory. It streams any other backup unchanged.
// All have the same format number, so the first byte of the state tells them apart.
func ConvertBackup(file io.Reader) (io.Reader, error) {
	var seen bytes.Buffer
	r, err := backup.NewReader(io.TeeReader(file, &seen))
	if err != nil {
		return nil, err
	}
	var first [1]byte
	if _, err := io.ReadFull(r, first[:]); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	file = io.MultiReader(&seen, file)
	if first[0] != markKeyed {
		return file, nil
	}
	if r, err = backup.NewReader(file); err != nil {
		return nil, err
	}
	old, err := io.ReadAll(r) // at most backup.MaxDataBytes
	if err != nil {
		return nil, err
	}
	state, err := convertState(old)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	}
	converted, err := backupFile(r.Header, state)
	return bytes.NewReader(converted), err
}
