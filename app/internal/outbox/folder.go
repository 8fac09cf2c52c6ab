package outbox

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const folderName = "outbox"

// folder has the calls on the files of an outbox.
type folder struct {
	path string
	tap  func(op, path string, offset int64, bytes int) error
	// isDurable means that the folder exists, and that its own name is flushed.
	isDurable bool
}

func (f *folder) pathOf(s segment) string { return filepath.Join(f.path, s.fileName()) }

func (f *folder) ensure() error {
	if f.isDurable {
		return nil
	}
	if err := os.Mkdir(f.path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	err := smallfile.SyncDir(filepath.Dir(f.path))
	f.isDurable = err == nil
	return err
}

// list returns the segments of each chain, oldest first. It deletes the segments that a power cut has left half made,
// and notes those that are missing.
func (f *folder) list() (map[string][]segment, error) {
	entries, err := os.ReadDir(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	// After a crash, the folder may show names that the card lacks.
	if err := errors.Join(err, f.ensure(), f.flush()); err != nil {
		return nil, err
	}
	chains := map[string][]segment{}
	for _, entry := range entries {
		name := entry.Name()
		if s, ok := parseSegmentName(name); ok {
			chains[s.chain] = append(chains[s.chain], s)
		} else if strings.HasPrefix(name, ".") && strings.HasSuffix(name, ".new") {
			err = errors.Join(err, os.Remove(filepath.Join(f.path, name)))
		}
	}
	return chains, errors.Join(err, f.noteMissingFiles(chains, entries))
}

func (f *folder) flush() error { return smallfile.SyncDir(f.path) }

// create makes a segment durable under its name, with all of its content or not at all.
func (f *folder) create(s segment, sealed []byte) error {
	if err := f.ensure(); err != nil {
		return err
	}
	return smallfile.Replace(f.pathOf(s), sealed)
}

// write changes a segment, and returns the call that flushes and closes it.
func (f *folder) write(s segment, writes []blockWrite) (flush func() error, err error) {
	file, err := os.OpenFile(f.pathOf(s), os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	for _, w := range writes {
		sealed := s.seal(w.payload, w.start, w.end()-w.start)
		offset := int64(w.start * blockBytes)
		if err = f.tap("write", file.Name(), offset, len(sealed)); err == nil {
			_, err = file.WriteAt(sealed, offset)
		}
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
	}
	return func() error {
		err := f.tap("sync", file.Name(), 0, 0)
		if err == nil {
			err = os.NewSyscallError("fdatasync", unix.Fdatasync(int(file.Fd())))
		}
		return errors.Join(err, file.Close())
	}, nil
}

// read returns the bytes of a segment. It has zeros for those that are missing or that the card cannot read, because a
// bad block would otherwise hold up all later jobs for ever.
func (f *folder) read(s segment) ([]byte, error) {
	content := make([]byte, s.size)
	file, err := os.Open(f.pathOf(s))
	if errors.Is(err, fs.ErrNotExist) {
		return content, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if _, err := file.ReadAt(content, 0); err == nil {
		return content, nil
	}
	for offset := 0; offset < s.size; offset += blockBytes {
		_, err := file.ReadAt(content[offset:][:blockBytes], int64(offset))
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, unix.EIO) {
			return nil, err
		}
	}
	return content, nil
}

// settle makes the page cache agree with the card. After a crash or a failed flush, it may show a write that the card
// lacks.
func settle(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	// The error is ignored, because not every file system supports the call.
	_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
	return errors.Join(file.Sync(), file.Close())
}

// cardRoom returns the bytes that may be taken before the last tenth of the card begins.
func cardRoom(dir string) (int64, error) {
	var card unix.Statfs_t
	if err := unix.Statfs(dir, &card); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	// Some file systems tell no size.
	if card.Blocks == 0 {
		return math.MaxInt64, nil
	}
	return (int64(card.Bavail) - int64(card.Blocks/10)) * int64(card.Bsize), nil
}

// isCardFull reports whether a call has failed for lack of space. A failed flush does not count, whatever its cause,
// because nobody knows what it has left on the card.
func isCardFull(err error) bool {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "sync" {
		return false
	}
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
