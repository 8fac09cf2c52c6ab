// Package capture turns the folders of a running program into versions. A version is the state of all
// folders at one instant, as kill -9 would leave it.
//
// An attempt hashes the files that inotify has named, and then takes the last commit of each SQLite
// database in WAL mode. It counts if no other file has changed meanwhile. If attempts keep failing, the
// program is paused for one.
//
// A file is read in part only with proof that no write was missed. Package sqlite has that proof for a database
// that is open. Any other file is read whole after each change; for a log, most of that is after the instant.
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

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	// Interval is the usual time between two versions.
	Interval = time.Second
	// One Capture makes minAttempts, and more until retryFor has passed.
	minAttempts  = 3
	retryFor     = 100 * time.Millisecond
	confirmTries = 2
	// MaxPause is the longest pause of the program.
	MaxPause = time.Second
	// Pauses take one part in timeShare of the time at most, and so do rereads beyond a burst of one Interval.
	timeShare = 20
	// defaultAllowance is read from a card within half a second.
	defaultAllowance = 8 << 20
	// flushBytes is what ext4 writes to its journal for one flush, and flushFileBytes the least for each file.
	flushBytes     = 3 * tree.BlockSize
	flushFileBytes = tree.BlockSize
)

// ErrWithheld means that CaptureUnless has read changes, and made no version of them.
var ErrWithheld = errors.New("the changes may not be those of the program")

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
	// Flushed is about the bytes that the card has taken only because this version had to be durable.
	Flushed int64
}

// Source makes the versions of one run of a program. One goroutine calls Capture, CaptureUnless, Repeat,
// Rewatch, Rest, Last and Close. Any goroutine may call the other methods, except for Expect.
type Source struct {
	scanner
	// Allowance is the amount that each Capture reads although its hashes are known. That finds damage early.
	Allowance int64
	// Patience is the time for which a change without an event may stay unseen in quiet folders, such as one
	// through a hard link from outside. With 0, no search slows down. It belongs to the goroutine of Capture.
	Patience time.Duration
	// Overlooked is called with the earliest time of such a change, as soon as it is found.
	Overlooked func(since time.Time)

	pauseAfter  time.Duration
	succeeded   time.Time
	nextPause   time.Time
	pauseFailed bool          // the last pause was too short
	lastAttempt time.Duration // its duration
	swept       time.Time
	round       round
	changed     time.Time // when the last version with a change was made
	paidUntil   time.Time // when the rereads so far are within their share

	mu        sync.Mutex
	version   Version
	published *tree.Index // of version
	durable   bool        // version is on the card
	cursors   map[*Cursor]bool
	doubts    []doubt
	omissions map[string]tree.Omission // of published
}

// New returns a Source that pauses the program when it has had no version for the time pauseAfter.
// It does not fail for a lack of inotify: Capture reports that, so the program can run meanwhile.
func New(folders *tree.Folders, key tree.Key, program Program, pauseAfter time.Duration) (*Source, error) {
	return &Source{
		Allowance:  defaultAllowance,
		Overlooked: func(time.Time) {},
		pauseAfter: pauseAfter,
		published:  new(tree.Index),
		succeeded:  time.Now(),
		cursors:    map[*Cursor]bool{},
		omissions:  map[string]tree.Omission{},
		scanner: scanner{
			folders:   folders,
			key:       key,
			program:   program,
			watcher:   newWatcher(),
			between:   func(string) {},
			appends:   appends{files: map[string]bool{}, unconfirmed: map[string]bool{}},
			dirty:     map[string]bool{},
			written:   map[string]bool{},
			doubted:   map[string]bool{},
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
	s.group.Close()
	s.opens.close()
	s.watcher.close()
}

func (s *Source) unfollowAll() {
	for p := range s.databases {
		s.unfollow(p)
	}
}

// Capture returns the present version. Its number is that of the last one if nothing has changed. While
// there is a Cursor, the version is durable on this device first.
func (s *Source) Capture(ctx context.Context) (Version, error) {
	return s.CaptureUnless(ctx, func() bool { return false })
}

// CaptureUnless is Capture, but asks withhold after it has read changes and before any Cursor can see them. Withheld
// changes become part of the next version.
func (s *Source) CaptureUnless(ctx context.Context, withhold func() bool) (Version, error) {
	s.allowance = s.Allowance
	s.alone = !s.followed()
	s.acceptDamage()
	s.resolveDoubts()
	s.search()
	s.markBlind(false)
	at, err := s.confirmedInstant(ctx)
	s.settleDamage(err == nil)
	if s.damage.exceeded {
		err = ErrTooDamaged
	}
	if errors.Is(err, ErrRestless) {
		err = fmt.Errorf("%s: %w; use WAL mode if it is a SQLite database, or leave it out with --exclude", s.folders.Abs(s.restless), err)
	}
	if err != nil {
		return Version{}, err
	}
	if s.staged && withhold() {
		return Version{}, ErrWithheld
	}
	s.succeeded = at
	var flushed int64
	for {
		if v, ok := s.publish(at, flushed); ok {
			return v, nil
		}
		flushed = flushBytes + int64(len(s.unflushed))*flushFileBytes
		if err := s.folders.Flush(s.unflushed); err != nil {
			return Version{}, err
		}
	}
}

// confirmedInstant makes the index a state of the folders, and returns its time. A file that was wrongly taken
// for an appended one is read whole the next time, so that is worth a second try.
func (s *Source) confirmedInstant(ctx context.Context) (time.Time, error) {
	for range confirmTries {
		at, err := s.attempts(ctx)
		if errors.Is(err, ErrRestless) && s.mayPause() {
			at, err = s.attemptPaused(ctx)
		}
		if err != nil {
			return at, err
		}
		s.between("before the appends are confirmed")
		if err := s.confirmAppends(ctx); !errors.Is(err, ErrRestless) {
			return at, err
		}
	}
	return time.Time{}, ErrRestless
}

func (s *Source) followed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.cursors) > 0
}

// Last is Capture after the end of the program. The version has each database with its WAL, as they are on the disk.
func (s *Source) Last(ctx context.Context) (Version, error) {
	s.drainEvents()
	s.markBlind(true)
	s.unfollowAll()
	s.ended = true
	s.yieldTill = time.Time{}
	s.sweep()
	v, err := s.Capture(ctx)
	if err != nil {
		return v, err
	}
	if err := s.folders.Flush(s.unflushed); err != nil { // a standby may be current without a Cursor, or ask for one later
		return v, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteDurable()
	return v, nil
}

// Repeat returns the last version as the present one, whatever the folders have now. It is for the time in which the
// program is stopped, and a person may be halfway through a change.
func (s *Source) Repeat() (Version, error) {
	s.unfollowAll()
	if !s.durable { // otherwise only withheld changes are unflushed, and their folder may be gone
		if err := s.folders.Flush(s.unflushed); err != nil {
			return Version{}, err
		}
	}
	s.succeeded = time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.version.At = s.succeeded
	s.version.Flushed = 0
	s.noteDurable()
	return s.version, nil
}

// noteDurable lets each Cursor have the version. The caller holds mu.
func (s *Source) noteDurable() {
	if !s.durable {
		for c := range s.cursors {
			c.ready.Wake()
		}
	}
	s.durable = true
}

// Rewatch makes the next Capture look at all files. It is called after Folders.Reopen.
func (s *Source) Rewatch() {
	s.unfollowAll()
	s.watcher.close()
	s.watcher = newWatcher()
	s.opens.close()
	s.traces.lost = true
	s.mapped.outdated = true
	s.sweep()
	s.markUntraced()
}

// Index returns the entries of the last version.
func (s *Source) Index() *tree.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.published.Clone()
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
		attempted := time.Now()
		at, err := s.attempt(ctx)
		s.lastAttempt = time.Since(attempted)
		if !errors.Is(err, ErrRestless) || time.Now().Before(s.yieldTill) || (n >= minAttempts && time.Since(began) >= retryFor) {
			return at, err
		}
	}
}

// mayPause does not repeat a pause that has failed, until an attempt would fit into one.
func (s *Source) mayPause() bool {
	now := time.Now()
	hopeless := s.pauseFailed && s.lastAttempt >= MaxPause
	due := now.Sub(s.succeeded) >= s.pauseAfter && now.After(s.nextPause) && now.After(s.yieldTill)
	return s.followed() && !hopeless && due
}

// attemptPaused does not rely on the pause: the attempt has the usual checks.
func (s *Source) attemptPaused(ctx context.Context) (time.Time, error) {
	began := time.Now()
	resume := sync.OnceFunc(s.program.Pause())
	limit := time.AfterFunc(MaxPause, resume) // the card may hang
	at, err := s.attempts(ctx)
	limit.Stop()
	resume()
	s.pauseFailed = err != nil
	s.nextPause = began.Add(timeShare * min(time.Since(began), MaxPause))
	return at, err
}

// publish makes the index the newest version. It refuses if that must be flushed first: no standby may get
// what a power cut could still take from this device.
func (s *Source) publish(at time.Time, flushed int64) (_ Version, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	durable := len(s.unflushed) == 0
	if !durable && len(s.cursors) > 0 {
		return Version{}, false
	}
	changed := false
	if s.staged {
		for _, p := range s.index.Changed(s.published) {
			e := s.get(p)
			changed = changed || !e.Equal(s.published.Get(p))
			s.noteOmissions(p, e)
		}
		s.published = s.index.Clone()
		s.staged = false
		s.changed = at
	}
	s.version = Version{Number: s.version.Number, At: at, Sums: s.index.Sums(), Size: s.index.Size(), Used: s.index.Used(), Flushed: flushed}
	if changed {
		s.version.Number++
	}
	if changed || !s.durable {
		for c := range s.cursors {
			c.ready.Wake()
		}
	}
	s.durable = durable
	return s.version, true
}
