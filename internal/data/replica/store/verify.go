package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// fillingSlack is the time after the last batch of a first copy within which a change counts as its own.
const fillingSlack = 2 * time.Second

func (s *Store) marks() (marks []folderMark, err error) {
	if err := s.folders.InPlace(); err != nil {
		return nil, err
	}
	for i, root := range s.folders.Roots() {
		e, err := s.folders.Stat(root)
		if err != nil {
			return nil, err
		}
		dir := s.Layout.Dirs[i]
		if e == nil {
			return nil, fmt.Errorf("%s: %w", dir, tree.ErrReplaced)
		}
		filled, err := s.folders.Filled(root)
		// What cannot be listed is not empty. A walk reports the error where it matters.
		marks = append(marks, folderMark{Path: dir, Mount: tree.MountOf(dir), Inode: e.Stamp.Inode, Filled: filled || err != nil})
	}
	return marks, nil
}

// Filled reports whether any folder has a file.
func (s *Store) Filled() bool {
	marks, err := s.marks()
	return err != nil || slices.ContainsFunc(marks, func(m folderMark) bool { return m.Filled })
}

// NoteFilled records which folders the running program has filled, so that an empty one counts as lost later.
func (s *Store) NoteFilled() error {
	marks, err := s.marks()
	if err != nil || slices.Equal(marks, s.state.Folders) {
		return err
	}
	s.state.Folders = marks
	return s.saveState()
}

// verify compares the folders with the state, without reading a file.
func (s *Store) verify(ctx context.Context) error {
	if err := s.verifyMarks(); err != nil {
		return err
	}
	if s.state.Replaying > s.journal.committed { // the card has lost a part of the journal
		return s.changedOutside()
	}
	if s.state.Filling || s.state.Replaying > 0 {
		return nil
	}
	var outline uint64
	var newest int64
	err := s.folders.WalkAll(ctx, func(p string, e *tree.Entry) error {
		outline += tree.SumsOf(p, e).Outline
		newest = max(newest, e.ModTime)
		return nil
	})
	// A file that cannot be replicated must not keep the program from the only copy.
	if err != nil && (!s.state.Author || ctx.Err() != nil) {
		return err
	}
	if outline == s.state.Sums.Outline {
		return nil
	}
	s.state.Sums.Outline = outline
	if newest > 0 {
		s.state.Time = time.Unix(0, newest)
	}
	return s.changedOutside()
}

func (s *Store) changedOutside() error {
	s.Unscan()
	s.state.Unique = true
	s.state.Tainted = true
	s.state.Filling = false
	if s.state.Author && s.state.Replaying == 0 && s.journal.committed == 0 {
		s.state.Version = s.state.Version.Live()
	} else {
		s.state.Whole = false
	}
	if err := s.dropPoints(); err != nil {
		return err
	}
	return s.saveState()
}

// verifyMarks notices other folders than those of the state. Only an Author may add or drop one.
func (s *Store) verifyMarks() error {
	marks, err := s.marks()
	if err != nil {
		return err
	}
	author := s.state.Author && s.journal.committed == 0
	var intact, lost int
	for _, old := range s.state.Folders {
		i := slices.IndexFunc(marks, func(m folderMark) bool { return m.Path == old.Path })
		switch {
		case i < 0:
		case len(marks[i].Mount) < len(old.Mount):
			return fmt.Errorf("%s is not mounted; if it is gone for good, remove %s", old.Mount, s.path(stateName))
		case marks[i].Inode != old.Inode || (author && old.Filled && !marks[i].Filled):
			lost++
		default:
			intact++
		}
	}
	samePaths := slices.EqualFunc(marks, s.state.Folders, func(a, b folderMark) bool { return a.Path == b.Path })
	if lost == 0 && samePaths && slices.Equal(s.state.Exclude, s.Layout.Exclude) {
		return nil
	}
	s.Unscan()
	if err := s.dropPoints(); err != nil {
		return err
	}
	s.state.Folders = marks
	s.state.Exclude = s.Layout.Exclude
	s.state.Author = author && lost == 0 && intact > 0
	s.state.Whole = s.state.Whole && s.state.Author
	s.state.Version = s.state.Version.Live()
	s.state.Unique = true
	s.state.Filling = false
	return s.nextGeneration()
}

// Scanned reports whether the Store can receive the data with this ID.
func (s *Store) Scanned(id string) bool { return s.index != nil && s.scanned == id }

// Unscan drops the result of Scan.
func (s *Store) Unscan() {
	s.index = nil
	s.cache = nil
}

// Scan reads all files, so that the Store can receive the data with this ID. It notices damaged content.
func (s *Store) Scan(ctx context.Context, id string) error {
	s.Unscan()
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	s.key = tree.KeyOf(id)
	index := new(tree.Index)
	var changed int64
	err := s.folders.WalkAll(ctx, func(p string, e *tree.Entry) error {
		changed = max(changed, e.Stamp.Changed)
		if e.Kind != tree.Link {
			s.applier.unflushed.Add(p) // a killed process may have left it in the page cache
		}
		err := s.hash(ctx, p, e)
		index.Set(p, e)
		return err
	})
	if err == nil {
		err = s.applier.finish()
	}
	if err != nil {
		return err
	}
	if s.differs(id, index.Sums(), time.Unix(0, changed)) {
		s.state.Sums = index.Sums()
		s.state.Author = false // an edit would have changed the outline
		if err := s.changedOutside(); err != nil {
			return err
		}
		if err := s.nextGeneration(); err != nil {
			return err
		}
	}
	s.index = index
	s.scanned = id
	s.cache = new(tree.Cache)
	return nil
}

// differs reports whether a Scan has found content that the Store did not put there.
func (s *Store) differs(id string, found tree.Sums, lastChange time.Time) bool {
	if s.state.Filling {
		info, err := s.journal.file.Stat()
		return err != nil || lastChange.After(info.ModTime().Add(fillingSlack))
	}
	return s.state.ID == id && !s.state.Unique && found.Content != s.state.Sums.Content
}

func (s *Store) hash(ctx context.Context, p string, e *tree.Entry) error {
	if e.Size == 0 {
		return nil
	}
	file, err := s.folders.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	return s.folders.Explain(p, s.key.Rehash(ctx, e, file, 0, tree.Blocks(e.Size), nil))
}
