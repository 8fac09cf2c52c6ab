package smallfile

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// ReadJSON decodes a regular file of at most limit bytes into value.
func ReadJSON(path string, limit int64, value any) error {
	text, err := Read(path, limit)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, value)
}

// ReplaceJSON is Replace with the JSON of value.
func ReplaceJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return Replace(path, text)
}

// Remove removes a file durably, if it exists. It flushes the directory in any case, because an earlier call
// may have failed to.
func Remove(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := SyncDir(filepath.Dir(path)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
