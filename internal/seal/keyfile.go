package seal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// ErrKeyExists: the key file contains another key, or text that is not a key.
var ErrKeyExists = errors.New("the key file exists already and holds something else")

// ReadKeyFile reads the key at path. It refuses a file that other users may read or write,
// and a file of more than 4 KiB. The error wraps fs.ErrNotExist if there is no file, and
// ErrBadKey if the text is not a key.
func ReadKeyFile(path string) (Key, error) {
	text, err := smallfile.ReadSecret(path, maxTextLen)
	if err != nil {
		return Key{}, fmt.Errorf("read the invitation: %w", err)
	}
	// During a key rotation, release 623af0f kept older keys on the following lines.
	first, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n"+keyPrefix)
	k, err := ParseKey(first)
	if err != nil {
		return Key{}, fmt.Errorf("read the invitation in %s: %w", path, err)
	}
	return k, nil
}

// WriteKeyFile writes k to path, durably and with mode 0600. After a crash the file has the
// old or the new content. The directory must exist. If the file contains another key or other
// text, WriteKeyFile returns ErrKeyExists unless force is set, because another key locks the
// device out of its cluster.
func WriteKeyFile(path string, k Key, force bool) error {
	old, err := ReadKeyFile(path)
	switch {
	case err == nil && old.Equal(k):
		// The process that wrote the file may have crashed before the directory was durable.
		if err := smallfile.SyncDir(filepath.Dir(path)); err != nil {
			return fmt.Errorf("write the invitation: %w", err)
		}
		return nil
	case errors.Is(err, fs.ErrNotExist), force:
	case err == nil:
		return fmt.Errorf("write the invitation: %w: %s has another one", ErrKeyExists, path)
	default:
		return fmt.Errorf("write the invitation: %w: %w", ErrKeyExists, err)
	}
	if err := smallfile.Replace(path, []byte(k.Text()+"\n")); err != nil {
		return fmt.Errorf("write the invitation: %w", err)
	}
	return nil
}
