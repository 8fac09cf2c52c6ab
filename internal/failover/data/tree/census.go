package tree

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/sqlite"
)

// Census remembers the files of folders in which no program runs, to tell later whether somebody has worked on them.
// It compares no file with the clock, which may be behind after a boot.
type Census struct {
	layout Layout
	files  map[uint64]struct{}
	// logged has the SQLite databases with a log that is not empty. The next reader moves that into the database.
	logged map[string]string
}

var errAllFound = errors.New("all files are as they were")

// TakeCensus returns the files that it has seen until ctx has ended, or an error has occurred.
func TakeCensus(ctx context.Context, l Layout) Census {
	c := Census{l, map[uint64]struct{}{}, map[string]string{}}
	folders, err := Open(l)
	if err != nil {
		return c
	}
	defer folders.Close()
	_ = folders.WalkAll(ctx, func(p string, e *Entry) error {
		database, isLog := cutLogSuffix(p)
		if e.Kind != File || strings.HasSuffix(p, sqlite.IndexSuffix) || (isLog && e.Size == 0) {
			return nil
		}
		c.files[censusKey(p, e)] = struct{}{}
		if isLog {
			c.logged[database] = p
		}
		return nil
	})
	return c
}

func cutLogSuffix(p string) (database string, isLog bool) {
	if database, isLog = strings.CutSuffix(p, sqlite.WALSuffix); isLog {
		return database, true
	}
	return strings.CutSuffix(p, sqlite.JournalSuffix)
}

func censusKey(p string, e *Entry) uint64 {
	return HashText(fmt.Sprint(p, "\x00", e.Size, " ", e.ModTime))
}

// Altered returns the zero time if each file is as it was, whatever was added. Otherwise it returns the time of the last
// change in the folders. The only error is that of ctx.
func (c Census) Altered(ctx context.Context) (time.Time, error) {
	missing := len(c.files)
	if missing == 0 {
		return time.Time{}, nil
	}
	folders, err := Open(c.layout)
	if err != nil {
		return time.Now(), nil // a folder is gone
	}
	defer folders.Close()
	var last time.Time
	err = folders.WalkAll(ctx, func(p string, e *Entry) error {
		if _, known := c.files[censusKey(p, e)]; known {
			missing--
		} else if log := c.logged[p]; log != "" && folders.hasAbsorbed(p, log) {
			missing -= 2
		}
		if missing <= 0 {
			return errAllFound
		}
		if at := folders.changeOf(p, e); at.After(last) && !at.After(time.Now()) {
			last = at
		}
		return nil
	})
	switch {
	case errors.Is(err, errAllFound):
		return time.Time{}, nil
	case ctx.Err() != nil:
		return time.Time{}, ctx.Err()
	case err != nil || last.IsZero():
		return time.Now(), nil // the rest may have changed at any time
	}
	return last, nil
}

// hasAbsorbed reports whether a database has no log any more, and is whole without it, as after a backup.
func (f *Folders) hasAbsorbed(database, log string) bool {
	if e, err := f.Stat(log); err != nil || (e != nil && e.Size > 0) {
		return false
	}
	file, err := f.Read(database)
	if err != nil {
		return false
	}
	defer file.Close()
	return sqlite.HasAllPages(file)
}

// changeOf also covers a removal, which only the directory shows.
func (f *Folders) changeOf(p string, e *Entry) time.Time {
	if e.Kind != Dir {
		return time.Unix(0, e.Stamp.Changed)
	}
	info, err := os.Stat(f.Abs(p))
	if err != nil {
		return time.Now()
	}
	return ChangeTime(info)
}
