package store

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sort"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

// The files of the saved states are read after a start and then after auditEvery, auditBytes at a time. So
// one that the card has damaged leaves the list before a person relies on it.
const (
	auditBytes = 4 << 20
	auditEvery = 7 * 24 * time.Hour
)

// audit is the progress of that.
type audit struct {
	began  time.Time
	number uint64 // all lower ones are done
	at     int64  // in the file of number
}

func (s *Store) auditSome() error {
	a := &s.audit
	if time.Since(a.began) >= auditEvery {
		*a = audit{began: time.Now()}
	}
	files := slices.Concat(s.chain, s.kept)
	sort.Slice(files, func(i, j int) bool { return files[i].number < files[j].number })
	budget := int64(auditBytes)
	for _, p := range files {
		if p.number < a.number {
			continue
		}
		if p.number > a.number {
			a.number = p.number
			a.at = 0
		}
		limit := min(p.size, a.at+budget+maxFrameBytes+tree.BlockSize)
		end, err := s.validUpTo(p, a.at, limit)
		if err != nil {
			return err
		}
		damaged := end < min(p.size, a.at+budget)
		budget -= end - a.at
		a.at = end
		if damaged || end == p.size {
			a.number++
			a.at = 0
		}
		if damaged {
			return s.losePoint(p)
		}
		if budget <= 0 {
			break
		}
	}
	return nil
}

func (s *Store) validUpTo(p pointFile, from, limit int64) (end int64, err error) {
	file, err := os.Open(s.pathOf(p))
	if errors.Is(err, os.ErrNotExist) {
		return from, nil
	}
	if err != nil {
		return from, err
	}
	defer file.Close()
	return readFrames(file, p.number, from, limit, func(frame) error { return nil })
}

// losePoint ends a damaged point, and all that build on it. A kept state stays on the card, for a person who
// wants to rescue what is left of it.
func (s *Store) losePoint(p pointFile) error {
	s.noteDamage(s.pathOf(p))
	var err error
	if i := indexOf(s.kept, p.number); i >= 0 {
		s.kept = slices.Delete(s.kept, i, i+1)
		err = os.Rename(s.pathOf(p), s.pathOf(p)+".damaged")
	} else {
		err = s.removeOldest(indexOf(s.chain, p.number) + 1)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("set a damaged state aside: %w", err)
	}
	return s.saveState()
}
