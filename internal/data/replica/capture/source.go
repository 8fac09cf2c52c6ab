// Package capture turns the folders of a running program into versions. A version is the state of all
// folders at one instant, as kill -9 would leave it.
//
// An attempt hashes the files that inotify has named, and then takes the last commit of each SQLite
// database in WAL mode. It counts if no other file has changed meanwhile. If attempts keep failing, the
// program is paused for one.
//
// A version consists of hashes, not of data. A sender gets each block from a small cache or from the live
// file, and the hash tells whether it is still the right one. If it is not, a later version replaces it.
// So capture never waits for a standby, keeps no backlog, and writes nothing.
package capture

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/data/replica/tree"
)

const (
	// Interval is the usual time between two versions.
	Interval = time.Second
	// One Capture makes minAttempts, and more until retryFor has passed.
	minAttempts = 3
	retryFor    = 100 * time.Millisecond
	// MaxPause is the longest pause of the program.
	MaxPause = time.Second
	// Pauses take one part in timeShare of the time at most, and so do rereads beyond a burst of one Interval.
	timeShare = 20
	// A sweep finds the changes that cause no event, such as one through a hard link outside of the folders.
	// The time between two is sweepEvery, and sweepPerEntry for each entry.
	sweepEvery    = 30 * time.Second
	sweepPerEntry = 5 * time.Millisecond
)

// Program is the program that writes to the folders.
type Program interface {
	Processes() []int
	// Pause stops all processes, if that is possible now, until resume is called.
	Pause() (resume func())
}

// Version describes a state of the folders.
type Version struct {
	Number uint64    // counts from 1
	At     time.Time // the last instant at which the folders were seen in this state
	Sums   tree.Sums
	Size   int64 // as tree.Index.Size
	Used   int64 // as tree.Index.Used
}

// Source makes the versions of one run of a program. One goroutine calls Capture, Rest, Last and Close.
// Any goroutine may call the other methods, except for Expect.
type Source struct {
	scanner
	pauseAfter time.Duration
	succeeded  time.Time
	nextPause  time.Time
	swept      time.Time
	paidUntil  time.Time // when the rereads so far are within their share

	mu        sync.Mutex // also guards changes of the index
	version   Version
	cursors   map[*Cursor]bool
	doubts    []doubt
	omissions map[string]tree.Omission // of the index
}

// New returns a Source that pauses the program when it has had no version for the time pauseAfter.
// It does not fail for a lack of inotify: Capture reports that, so the program can run meanwhile.
func New(folders *tree.Folders, key tree.Key, program Program, pauseAfter time.Duration) (*Source, error) {
	return &Source{
		pauseAfter: pauseAfter,
		succeeded:  time.Now(),
		cursors:    map[*Cursor]bool{},
		omissions:  map[string]tree.Omission{},
		scanner: scanner{
			folders:   folders,
			key:       key,
			program:   program,
			watcher:   newWatcher(),
			staged:    map[string]*tree.Entry{},
			dirty:     map[string]bool{},
			written:   map[string]bool{},
			doubted:   map[string]bool{},
			unsettled: map[string]time.Time{},
			links:     links{paths: map[string]bool{}, inodes: map[uint64]use{}},
			unflushed: tree.Unflushed{},
			damage:    damage{holds: map[fileID]*hold{}, byPath: map[string]*hold{}},
			databases: map[string]*database{},
		},
	}, nil
}

// Close releases all files and locks.
func (s *Source) Close() {
	s.unfollowAll()
	s.watcher.close()
}

func (s *Source) unfollowAll() {
	for p := range s.databases {
		s.unfollow(p)
	}
}

// Capture returns the present version, after it is durable on this device. Its number is that of the
// last one if nothing has changed.
func (s *Source) Capture(ctx context.Context) (Version, error) {
	if time.Since(s.swept) >= sweepEvery+time.Duration(s.entries)*sweepPerEntry {
		s.swept = time.Now()
		s.sweep()
	}
	s.acceptDamage()
	s.resolveDoubts()
	s.patrol()
	s.markBlind(false)
	at, err := s.attempts(ctx)
	if errors.Is(err, ErrRestless) && s.mayPause() {
		at, err = s.attemptPaused(ctx)
	}
	s.settleDamage(err == nil)
	if s.damage.exceeded {
		err = ErrTooDamaged
	}
	if errors.Is(err, ErrRestless) {
		err = fmt.Errorf("%s: %w; use WAL mode if it is a SQLite database, or leave it out with --exclude", s.folders.Abs(s.restless), err)
	}
	if err == nil {
		err = s.folders.Flush(s.unflushed)
	}
	if err != nil {
		return Version{}, err
	}
	s.succeeded = at
	return s.publish(at), nil
}

// Last is Capture after the end of the program. The version has the files exactly as they are on the disk.
func (s *Source) Last(ctx context.Context) (Version, error) {
	s.markBlind(true)
	s.unfollowAll()
	s.yieldTill = time.Time{}
	s.sweep()
	return s.Capture(ctx)
}

// Index returns the entries of the last version.
func (s *Source) Index() *tree.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.Clone()
}

// Rest returns the time that should pass before the next Capture to limit the load, up to a limit.
func (s *Source) Rest(limit time.Duration) time.Duration {
	debt := max(time.Until(s.paidUntil), -timeShare*Interval) + timeShare*s.rereading
	debt = min(debt, limit)
	s.rereading = 0
	s.paidUntil = time.Now().Add(debt)
	return max(debt, 0)
}

func (s *Source) attempts(ctx context.Context) (time.Time, error) {
	began := time.Now()
	for n := 1; ; n++ {
		at, err := s.attempt(ctx)
		if !errors.Is(err, ErrRestless) || time.Now().Before(s.yieldTill) || (n >= minAttempts && time.Since(began) >= retryFor) {
			return at, err
		}
	}
}

func (s *Source) mayPause() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	return len(s.cursors) > 0 && now.Sub(s.succeeded) >= s.pauseAfter && now.After(s.nextPause) && now.After(s.yieldTill)
}

// attemptPaused does not rely on the pause: the attempt has the usual checks.
func (s *Source) attemptPaused(ctx context.Context) (time.Time, error) {
	began := time.Now()
	resume := sync.OnceFunc(s.program.Pause())
	limit := time.AfterFunc(MaxPause, resume) // the card may hang
	at, err := s.attempts(ctx)
	limit.Stop()
	resume()
	s.nextPause = began.Add(timeShare * min(time.Since(began), MaxPause))
	return at, err
}

func (s *Source) publish(at time.Time) Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := false
	for p, e := range s.staged {
		if old := s.index.Get(p); !old.Equal(e) {
			changed = true
			for c := range s.cursors {
				c.note(p, old, e)
			}
		}
		s.index.Set(p, e)
		s.noteOmissions(p, e)
	}
	s.staged = map[string]*tree.Entry{}
	s.version = Version{Number: s.version.Number, At: at, Sums: s.index.Sums(), Size: s.index.Size(), Used: s.index.Used()}
	if changed {
		s.version.Number++
		for c := range s.cursors {
			c.wake()
		}
	}
	return s.version
}
