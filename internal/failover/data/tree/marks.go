package tree

import (
	"fmt"
	"os"
	"path"
	"path/filepath"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// marksDir has an empty file for each device that has sent the folder to others. It is never copied, so a
// standby that finds the holder's mark has the holder's own folder.
const marksDir = ".edgeraft/holders"

// RemoteDirs returns the folders that another device may have mounted, too.
func (l Layout) RemoteDirs() (dirs []string) {
	table := mounts.Own()
	for _, dir := range l.Dirs {
		if table.Of(dir).Remote() {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// Mark puts the mark of this device into the folders whose file system may be shared.
func (l Layout) Mark(device string) error {
	for _, dir := range l.RemoteDirs() {
		if err := mark(dir, device); err != nil {
			return fmt.Errorf("mark %s as this device's own: %w", dir, err)
		}
	}
	return nil
}

func mark(dir, device string) error {
	root, err := safepath.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	name := path.Join(marksDir, device)
	if _, err := root.Lstat(name); err == nil {
		return nil
	}
	// If one of these fails for another reason than that it exists, so does the file.
	_ = root.Mkdir(path.Dir(marksDir), 0o755)
	_ = root.Mkdir(marksDir, 0o755)
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return f.Close()
}

// CheckApart refuses the folders that this device shares with the holder. As a standby it would overwrite
// what the program has just written.
func (l Layout) CheckApart(holder string) error { return checkMarks(l.RemoteDirs(), holder) }

func checkMarks(dirs []string, holder string) error {
	for _, dir := range dirs {
		if _, err := os.Lstat(filepath.Join(dir, marksDir, holder)); err == nil {
			return fmt.Errorf("%s is the same folder that the holder writes; leave it out of --data. If it is a copy, remove %s in it", dir, marksDir)
		}
	}
	return nil
}
