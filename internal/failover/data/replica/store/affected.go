package store

import (
	"maps"
	"math/bits"
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// effect is what a replay will do to one path.
type effect struct {
	old      *tree.Entry
	replaced bool
	cut      int64            // the smallest size on the way
	new      tree.Meta        // without a Kind if it is removed, or only belongs to a database that changes
	written  map[int64]uint64 // a bit for each block

	trashed            bool   // the removed blocks go to the trash
	movedTo, movedFrom string // the other path of a Move
}

// effects has the paths that a replay will change, and the other files of their databases.
type effects map[string]*effect

func (e *effect) writes(block int64) bool { return e.written[block/64]&(1<<(block%64)) != 0 }

// overwrites reports whether a block of the old file is lost.
func (e *effect) overwrites(block int64) bool {
	if first, _ := e.firstRemoved(); e.trashed && block >= first {
		return false
	}
	return e.replaced || e.writes(block) || (e.cut < e.old.Size && block >= e.cut/tree.BlockSize)
}

// affected reads the journal. It does not need the index, so it also works in a recovery.
func (s *Store) affected() (effects, error) {
	all := effects{}
	err := s.journal.Replay(func(op tree.Op) error {
		e, err := s.effectAt(all, op.Path)
		if err != nil {
			return err
		}
		switch block := op.Offset / tree.BlockSize; {
		case op.Verb == tree.Move:
			return s.noteMove(all, op)
		case op.Verb != tree.Write:
			e.replaced = e.replaced || !e.old.Is(op.Meta.Kind) || e.old.Target != op.Meta.Target
			e.cut = min(e.cut, op.Meta.Size)
			e.new = op.Meta
		case !e.writes(block):
			if e.written == nil {
				e.written = map[int64]uint64{}
			}
			e.written[block/64] |= 1 << (block % 64)
			s.written += tree.BlockSize
		}
		return nil
	})
	if err != nil {
		return all, err
	}
	if !s.state.MustKeep() {
		return all, nil
	}
	for _, p := range slices.Collect(maps.Keys(all.losses())) {
		for _, relative := range family(p) {
			if _, err := s.effectAt(all, relative); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

func (s *Store) effectAt(all effects, p string) (_ *effect, err error) {
	if e := all[p]; e != nil {
		return e, nil
	}
	e := &effect{cut: tree.MaxBytes}
	reachable := true
	if !tree.IsRoot(p) {
		parent, err := s.effectAt(all, path.Dir(p))
		if err != nil {
			return nil, err
		}
		reachable = parent.old.Is(tree.Dir) // and no symbolic link
	}
	if reachable {
		e.old, err = s.stat(p)
	}
	all[p] = e
	return e, err
}

// family returns p and the files without which it would be useless if it belonged to a SQLite database.
func family(p string) []string {
	if tree.IsRoot(p) {
		return []string{p}
	}
	db := strings.TrimSuffix(strings.TrimSuffix(p, sqlite.WALSuffix), sqlite.JournalSuffix)
	return slices.DeleteFunc([]string{p, db, db + sqlite.WALSuffix, db + sqlite.JournalSuffix}, func(p string) bool { return tree.CheckPath(p) != nil })
}

// losses returns the files and links whose content the replay changes.
func (all effects) losses() map[string]*tree.Entry {
	lost := map[string]*tree.Entry{}
	for p, e := range all {
		hadContent := e.old != nil && e.old.Kind != tree.Dir
		losesContent := hadContent && (e.replaced || len(e.written) > 0 || e.cut < e.old.Size)
		if !losesContent {
			continue
		}
		for _, relative := range family(p) {
			if r := all[relative]; r != nil && r.old != nil && r.old.Kind != tree.Dir {
				lost[relative] = r.old
			}
		}
	}
	return lost
}

func isCompanion(p string) bool {
	return strings.HasSuffix(p, sqlite.WALSuffix) || strings.HasSuffix(p, sqlite.JournalSuffix) || strings.HasSuffix(p, sqlite.IndexSuffix)
}

// growth returns the room that the replay takes beyond the ends of the present files.
func (all effects) growth() (need demand) {
	for _, e := range all {
		var had int64
		if e.trashed {
			had, _ = e.firstRemoved()
		} else if e.old != nil {
			had = tree.Blocks(e.old.Size)
		}
		if (e.old == nil || e.trashed) && e.new.Kind != 0 {
			need.inodes++
		}
		for word, set := range e.written {
			need.bytes += int64(bits.OnesCount64(set>>max(0, min(64, had-word*64)))) * tree.BlockSize
		}
	}
	return need
}

// overwritten returns about the bytes of the folders that the replay destroys.
func (all effects) overwritten() (size int64) {
	for _, e := range all {
		if e.old == nil {
			continue
		}
		lost := max(0, e.old.Size-e.cut)
		for _, set := range e.written {
			lost += int64(bits.OnesCount64(set)) * tree.BlockSize
		}
		size += min(lost, e.old.Size)
	}
	return size
}
