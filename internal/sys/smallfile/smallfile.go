// Package smallfile reads and replaces small files as a whole.
package smallfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Read reads a regular file of at most limit bytes.
func Read(path string, limit int64) ([]byte, error) { return read(path, limit, 0) }

// ReadSecret is Read for a secret. It refuses a file that other users may read or write.
func ReadSecret(path string, limit int64) ([]byte, error) { return read(path, limit, 0o066) }

func read(path string, limit int64, forbidden fs.FileMode) ([]byte, error) {
	// Without O_NONBLOCK a named pipe would block the agent.
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	switch {
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Mode().Perm()&forbidden != 0:
		return nil, fmt.Errorf("%w: others may read or write %s (mode %04o): chmod 600 %s",
			fs.ErrPermission, path, info.Mode().Perm(), path)
	}
	text, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(text)) > limit {
		err = fmt.Errorf("%s has more than %d bytes", path, limit)
	}
	return text, err
}

// Replace replaces a file, or creates it, with mode 0600. After a power cut the file has either the
// old or the new text. The directory must exist.
func Replace(path string, text []byte) error {
	part := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".new")  // hidden: people may have a file NAME.new
	if err := os.Remove(part); err != nil && !errors.Is(err, fs.ErrNotExist) { // of an earlier process
		return err
	}
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // O_EXCL follows no symbolic link
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(part, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the names in a directory durable.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	err = dir.Sync()
	if errors.Is(err, syscall.EINVAL) { // some file systems have nothing to sync in a directory
		err = nil
	}
	return errors.Join(err, dir.Close())
}
