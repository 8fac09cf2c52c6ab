package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/takeover"
	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// Limits of the restore points. Beyond them the oldest one goes.
const (
	maxPoints   = 1000
	maxPointAge = 7 * 24 * time.Hour
	roomShare   = 5 // they take one part in this many of the free room
)

// Point is an earlier version. Its file has its Commit, and the operations that lead back to it from the
// next Point, or from the folders.
type Point struct {
	Number uint64    `json:"number"`
	Time   time.Time `json:"time"`

	commit Commit
	size   int64
	made   time.Time
}

func (c Config) pointFile(number uint64) string {
	return filepath.Join(c.Dir, pointsName, fmt.Sprintf("%016d", number))
}

// Points returns the restore points, oldest first. A damaged one has no Time. It needs no open Store.
func (c Config) Points() (points []Point) {
	entries, _ := os.ReadDir(filepath.Join(c.Dir, pointsName))
	for _, entry := range entries {
		number, badName := strconv.ParseUint(entry.Name(), 10, 64)
		info, err := entry.Info()
		if badName != nil || err != nil {
			continue
		}
		p := Point{Number: number, size: info.Size(), made: info.ModTime()}
		if file, err := os.Open(c.pointFile(number)); err == nil {
			_, _ = readFrames(file, number, tree.BlockSize, func(_ byte, body []byte, _ int64) error { return json.Unmarshal(body, &p.commit) })
			_ = file.Close()
		}
		if p.commit.Whole {
			p.Time = p.commit.Time
		}
		points = append(points, p)
	}
	return points
}

// NextPoint returns the Point that the next Checkpoint will make. It has no Time if there will be none.
func (s *Store) NextPoint() Point {
	if s.journal.committed == 0 || !s.state.Whole || s.journal.last.Sums == s.state.Sums {
		return Point{}
	}
	return Point{Number: s.state.Generation, Time: s.state.Time}
}

func sizeOf(points []Point) (size int64) {
	for _, p := range points {
		size += p.size
	}
	return size
}

func (s *Store) dropPoints() error { return s.prunePoints(s.Points(), -1) }

func (s *Store) prunePoints(points []Point, budget int64) error {
	size := sizeOf(points)
	for i, p := range points {
		if size <= budget && len(points)-i <= maxPoints && time.Since(p.made) <= maxPointAge {
			break
		}
		if err := os.Remove(s.pointFile(p.Number)); err != nil {
			return err
		}
		size -= p.size
	}
	if len(points) == 0 {
		return nil
	}
	return smallfile.SyncDir(s.path(pointsName))
}

// addPoint makes the present content of the folders a restore point.
func (s *Store) addPoint(affected effects) error {
	if len(affected) == 0 {
		return nil
	}
	unfinished := s.path(unfinishedName)
	room, err := s.room(s.Dir)
	if err = errors.Join(err, os.RemoveAll(unfinished)); err != nil {
		return err
	}
	room -= s.growth
	budget := (room + sizeOf(s.Points())) / roomShare
	file, err := os.OpenFile(unfinished, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(unfinished)
	defer file.Close()
	w := &opWriter{file: file, salt: s.state.Generation}
	if err := w.writeCommit(s.state.Commit); err != nil {
		return err
	}
	err = s.undo(affected, func(op tree.Op) error {
		if w.end > min(room, budget) {
			return ErrFull
		}
		return w.add(op)
	})
	if err = errors.Join(err, w.endBatch(), w.flush()); err != nil {
		return err
	}
	s.written += w.end
	if err := os.Rename(unfinished, s.pointFile(s.state.Generation)); err != nil {
		return err
	}
	return s.prunePoints(s.Points(), budget)
}

// undo emits the operations that reverse a replay. Like a sender, it removes each entry by itself.
func (s *Store) undo(affected effects, emit func(tree.Op) error) error {
	paths := slices.Sorted(maps.Keys(affected))
	for _, p := range slices.Backward(paths) {
		if affected[p].replaced {
			if err := emit(tree.Op{Verb: tree.Remove, Path: p}); err != nil {
				return err
			}
		}
	}
	for _, p := range paths {
		if e := affected[p]; e.old != nil {
			if err := s.undoEntry(p, e, emit); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Store) undoEntry(p string, e *effect, emit func(tree.Op) error) error {
	meta := e.old.Meta
	if err := emit(tree.Op{Verb: tree.Put, Path: p, Meta: meta}); err != nil || meta.Size == 0 {
		return err
	}
	file, err := s.folders.Read(p)
	if err != nil {
		return err
	}
	defer file.Close()
	var block tree.Block
	for n := range tree.Blocks(meta.Size) {
		if !e.overwrites(n) {
			continue
		}
		if err := block.Read(file, n, meta.Size); err != nil {
			return err
		}
		if err := emit(tree.Op{Verb: tree.Write, Path: p, Meta: meta, Offset: n * tree.BlockSize, Data: block.Within(n, meta.Size)}); err != nil {
			return err
		}
	}
	return nil
}

// Restore takes the folders back to a restore point in one step, as the data with a new ID. It keeps the
// files that it changes. The caller has made a Checkpoint.
func (s *Store) Restore(ctx context.Context, number uint64, id string) error {
	points := s.Points()
	i := slices.IndexFunc(points, func(p Point) bool { return p.Number == number && !p.Time.IsZero() })
	if i < 0 {
		return errors.New("the restore point no longer exists")
	}
	s.Unscan()
	for _, p := range slices.Backward(points[i:]) {
		if err := s.journalPoint(p); err != nil {
			return fmt.Errorf("restore from %s: %w", s.pointFile(p.Number), err)
		}
	}
	s.state.Unique = true
	if err := s.saveState(); err != nil {
		return err
	}
	restored := Commit{Copy: takeover.Copy{ID: id, Whole: true, Time: points[i].Time}, Sums: points[i].commit.Sums}
	if err := s.journal.commit(restored); err != nil {
		return err
	}
	if err := s.Checkpoint(ctx); err != nil {
		return err
	}
	if err := s.verify(ctx); err != nil || s.state.Whole {
		return err
	}
	return errChangedOutside
}

func (s *Store) journalPoint(p Point) error {
	if room, err := s.room(s.Dir); err != nil || room < p.size {
		return errors.Join(err, ErrFull)
	}
	file, err := os.Open(s.pointFile(p.Number))
	if err != nil {
		return err
	}
	defer file.Close()
	return readOps(file, p.Number, p.size, s.journal.add)
}
