package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	// A kept state also has the files that stay as they are, unless those take more than this, and more than
	// the others.
	wholeBytes = 64 << 20
	// maxKept limits the kept states. Beyond it nothing that would have to be kept is overwritten.
	maxKept = 200
)

var errTooManyKept = fmt.Errorf("%d states are kept on this device, which is the limit; remove some with: edgeraft data drop", maxKept)

// keep saves files until a person drops them. whole is true if it has saved all of the folders. It removes from lost
// what it leaves out.
func (s *Store) keep(ctx context.Context, lost map[string]*tree.Entry, reserved int64) (whole bool, err error) {
	mixed := s.dropSpoiled(lost)
	if len(lost) == 0 {
		return false, nil
	}
	reason := s.state.reasonForAll()
	if n := len(s.kept); n > 0 && s.kept[n-1].Reason == reason && s.kept[n-1].Sums == s.state.Sums && !s.kept[n-1].Partial {
		return true, nil // an interrupted attempt has done it
	}
	if len(s.kept) >= maxKept {
		return false, errTooManyKept
	}
	if mixed {
		return false, s.keepPart(lost, Edited, reserved)
	}
	all := map[string]*tree.Entry{}
	err = s.walk(ctx, func(p string, e *tree.Entry) error {
		all[p] = e
		return nil
	})
	if err != nil {
		return false, err
	}
	if rest := bytesOf(all) - bytesOf(lost); rest <= max(wholeBytes, bytesOf(lost)) {
		if err := s.writeKept(all, reason, false, reserved); !IsFull(err) {
			return err == nil, err
		}
	}
	return false, s.keepPart(lost, reason, reserved)
}

// keepPart saves some files as a partial state. It adds their directories to files.
func (s *Store) keepPart(files map[string]*tree.Entry, reason Reason, reserved int64) (err error) {
	for _, p := range slices.Collect(maps.Keys(files)) {
		for !tree.IsRoot(p) && files[path.Dir(p)] == nil {
			p = path.Dir(p)
			if files[p], err = s.folders.Stat(p); err != nil {
				return err
			}
		}
	}
	err = s.writeKept(files, reason, true, reserved)
	if IsFull(err) && reason != Replaced { // which has a restore point to fall back on
		if err = s.makeRoom(s.Dir, demand{bytes: bytesOf(files) + reserved + tree.MaxBatch}); err == nil {
			err = s.writeKept(files, reason, true, reserved)
		}
	}
	if err != nil {
		return fmt.Errorf("keep the files that only this device has: %w", err)
	}
	return nil
}

func bytesOf(entries map[string]*tree.Entry) (size int64) {
	for _, e := range entries {
		if e != nil {
			size += e.Size
		}
	}
	return size
}

func (s *Store) writeKept(entries map[string]*tree.Entry, reason Reason, partial bool, reserved int64) error {
	room, err := s.room(s.Dir)
	if err != nil {
		return err
	}
	p := s.newKept(reason)
	p.Commit = s.state.Commit
	p.Time = cmp.Or(p.Time, p.Made)
	p.Partial = partial
	if !s.restoring { // a person has asked for that
		p.Edit = s.editName()
	}
	p, err = s.writePoint(p, room-reserved, func(w *opWriter) error {
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			if entries[name] == nil {
				return errChangedOutside
			}
			all := saving{wanted: func(int64) bool { return true }, wantedHole: func(int64) bool { return false }, emit: w.addUnlessZeros}
			if err := s.emitEntry(name, entries[name].Meta, all); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		s.kept = append(s.kept, p)
	}
	return err
}

func (s *Store) newKept(reason Reason) pointFile {
	return pointFile{number: s.state.nextNumber(), suffix: keptSuffix, header: header{Reason: reason, Made: time.Now()}}
}

func (s *Store) dropKept(number uint64) error {
	i := indexOf(s.kept, number)
	if i < 0 {
		return s.dropKeptSet(number)
	}
	if err := os.Remove(s.pathOf(s.kept[i])); err != nil {
		return err
	}
	s.kept = slices.Delete(s.kept, i, i+1)
	if err := smallfile.SyncDir(s.path(pointsName)); err != nil {
		return err
	}
	return s.saveState() // the number must not return for another state
}

// Import is a state that arrives from outside. It becomes a kept state.
type Import struct {
	store *Store
	point pointFile
	w     opWriter
}

// BeginImport replaces an unfinished import. The caller must call Close.
func (s *Store) BeginImport() (*Import, error) {
	if len(s.kept) >= maxKept {
		return nil, errTooManyKept
	}
	room, err := s.room(s.Dir)
	if err != nil {
		return nil, err
	}
	if err := os.RemoveAll(s.path(importName)); err != nil {
		return nil, err
	}
	i := &Import{store: s, point: s.newKept(Imported)}
	i.point.Time = i.point.Made
	i.w = opWriter{salt: i.point.number, limit: max(room, 1)}
	if i.w.file, err = os.OpenFile(s.path(importName), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return nil, err
	}
	if err := i.w.writeCommit(i.point.header); err != nil {
		i.Close()
		return nil, err
	}
	return i, nil
}

// Add takes the next operations.
func (i *Import) Add(s *Store, ops []tree.Op) error {
	if s != i.store {
		return errors.New("the import was interrupted")
	}
	for _, op := range ops {
		if err := i.w.addUnlessZeros(op); err != nil {
			return err
		}
	}
	return nil
}

// Finish returns the number of the new state.
func (i *Import) Finish() (uint64, error) {
	p, err := i.store.finishPoint(i.point, &i.w)
	if err == nil {
		i.store.kept = append(i.store.kept, p)
	}
	return p.number, err
}

// Close removes what is unfinished.
func (i *Import) Close() {
	_ = i.w.file.Close()
	_ = os.Remove(i.w.file.Name())
}
