package rafttest

import (
	"bytes"
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/rafttest/memory"
)

// alteredLog changes each save before it stores it.
type alteredLog struct {
	memory.Log
	alter func(s *raft.Save, before raft.Stored)
}

func (l *alteredLog) Save(s raft.Save) error {
	l.alter(&s, l.Stored())
	return l.Log.Save(s)
}

func openAltered(alter func(*raft.Save, raft.Stored)) openLog {
	logs := map[string]*alteredLog{}
	return func(dir string) (Log, raft.Stored, error) {
		if logs[dir] == nil {
			logs[dir] = &alteredLog{alter: alter}
		}
		return logs[dir], logs[dir].Stored(), nil
	}
}

func unaltered(*raft.Save, raft.Stored) {}

func TestCheckLogAcceptsTheMemoryLog(t *testing.T) { CheckLog(t, openAltered(unaltered)) }

func TestCheckLogAcceptsALogThatIgnoresFirst(t *testing.T) {
	CheckLog(t, openAltered(func(s *raft.Save, _ raft.Stored) { s.First = 1 }))
}

type idleCompactor struct{ Log }

func (idleCompactor) Compact(*raft.Snapshot, raft.Index) (bool, error) { return true, nil }

func TestCheckLogFindsBrokenLogs(t *testing.T) {
	sound := openAltered(unaltered)
	for fault, c := range map[string]struct {
		want string
		open openLog
	}{
		"forgets the vote":   {"the hard state", openAltered(func(s *raft.Save, _ raft.Stored) { s.State.Vote = "" })},
		"ignores Reset":      {"entry 6 should have been deleted", openAltered(func(s *raft.Save, _ raft.Stored) { s.Reset = false })},
		"deletes First too":  {"want {Index:4 ", openAltered(func(s *raft.Save, _ raft.Stored) { s.First++ })},
		"ignores Founding":   {"the founding", openAltered(func(s *raft.Save, _ raft.Stored) { s.Founding = nil })},
		"keeps old votes":    {"the hard state", openAltered(func(s *raft.Save, before raft.Stored) { s.State.Vote = cmp.Or(s.State.Vote, before.State.Vote) })},
		"keeps one snapshot": {"the snapshot", openAltered(func(s *raft.Save, before raft.Stored) { s.Snapshot = cmp.Or(before.Snapshot, s.Snapshot) })},
		"resets at each snapshot": {"entry 4 is missing", openAltered(func(s *raft.Save, _ raft.Stored) {
			s.Reset = s.Snapshot != nil
		})},
		"deletes Founding at nil": {"the founding", openAltered(func(s *raft.Save, _ raft.Stored) {
			s.Founding = cmp.Or(s.Founding, &raft.Founding{})
		})},
		"never deletes Founding": {"the founding", openAltered(func(s *raft.Save, _ raft.Stored) {
			if s.Founding != nil && s.Founding.IsZero() {
				s.Founding = nil
			}
		})},
		"does not truncate": {"entry 7 should have been deleted", openAltered(func(s *raft.Save, before raft.Stored) {
			for _, e := range before.Entries {
				if len(s.Entries) > 0 && e.Index > s.Entries[len(s.Entries)-1].Index {
					s.Entries = append(s.Entries, e)
				}
			}
		})},
		"drops the time of entries": {"Time:0", openAltered(func(s *raft.Save, _ raft.Stored) {
			for i := range s.Entries {
				s.Entries[i].Time = 0
			}
		})},
		"stores data as text": {"an entry is", openAltered(func(s *raft.Save, _ raft.Stored) {
			for i, e := range s.Entries {
				s.Entries[i].Data = bytes.ToValidUTF8(e.Data, []byte("?"))
			}
		})},
		"is empty when reopened": {"content after 1 saves", func(string) (Log, raft.Stored, error) {
			return new(memory.Log), raft.Stored{}, nil
		}},
		"compacts nothing": {"the snapshot is nil", func(dir string) (Log, raft.Stored, error) {
			log, stored, err := sound(dir)
			return idleCompactor{log}, stored, err
		}},
	} {
		var found error
		for _, lc := range logCases() {
			found = errors.Join(found, lc.check(t.TempDir, c.open))
		}
		if found == nil || !strings.Contains(found.Error(), c.want) {
			t.Errorf("a log that %s: got %v, want %q", fault, found, c.want)
		}
	}
}
