// Package spool makes temporary files without a name, in a place that has room for them.
package spool

import (
	"cmp"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/memory"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

const (
	// reserve is left to other programs. It is twice the amount below which a copy of the data stops growing.
	reserve = 256 << 20
	// A file takes one part in scarceShare of a nearly full disk, or of the memory.
	scarceShare = 8
)

// Place is a folder that may take a File.
type Place struct {
	Dir      string
	Promised int64 // bytes of its free space that the caller needs for something else
}

// File is a temporary file. It is gone after Close, or at the end of the process.
type File struct {
	Room int64 // the size that it may reach

	file *os.File
	dir  string
}

// Create makes a File in the first place with room for size bytes, or else in the one with the most room. It
// fails only if no place takes a file.
func Create(places []Place, size int64) (*File, error) {
	var best *File
	var failure error
	for _, place := range places {
		f, err := create(place)
		switch {
		case err != nil:
			failure = cmp.Or(failure, err)
			continue
		case best == nil:
			best = f
		case f.Room > best.Room:
			best.Close()
			best = f
		default:
			f.Close()
		}
		if best.Room >= size {
			break
		}
	}
	if best == nil {
		return nil, fmt.Errorf("create a temporary file: %w; set TMPDIR to a writable folder", failure)
	}
	return best, nil
}

func create(place Place) (*File, error) {
	dir, err := safepath.OpenDir(place.Dir)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	var st unix.Statfs_t
	if err := unix.Statfs(dir.Path(), &st); err != nil {
		return nil, fmt.Errorf("%s: %w", place.Dir, err)
	}
	free := int64(st.Bavail)*int64(st.Bsize) - place.Promised
	room := max(free-reserve, free/scarceShare, 0)
	if storage.Judge(dir.Name()).Lifetime == storage.InMemory {
		room = min(room, int64(memory.Limit()/scarceShare))
	}
	file, err := os.CreateTemp(dir.Path(), ".edgeraft-spool-") // exFAT and network shares lack O_TMPFILE
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		_ = file.Close()
		return nil, err
	}
	return &File{Room: room, file: file, dir: place.Dir}, nil
}

// WriteAt refuses to write beyond Room.
func (f *File) WriteAt(b []byte, at int64) (int, error) {
	if at+int64(len(b)) > f.Room {
		return 0, fmt.Errorf("the temporary file needs more than the %s that %s can spare; set TMPDIR to a folder with more room",
			format.Size(uint64(f.Room)), f.dir)
	}
	return f.file.WriteAt(b, at)
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(b []byte, at int64) (int, error) { return f.file.ReadAt(b, at) }

// Close frees the space.
func (f *File) Close() { _ = f.file.Close() }
