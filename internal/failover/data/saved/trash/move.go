package trash

import (
	"errors"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

// PlaceFor returns the place of the trash to which a path can be renamed. A rename cannot cross a mount.
func (t *Trash) PlaceFor(p string) string {
	folder := t.parent(tree.RootOf(p))
	if tree.MountOf(folder) != tree.MountOf(t.shown) || tree.BindOf(folder) != tree.BindOf(t.shown) {
		return tree.RootOf(p)
	}
	return ""
}

// SameDisk reports whether a place is on the disk of a path. No replicated path is on another disk than its folder.
func (t *Trash) SameDisk(place, p string) bool {
	own, ownErr := t.dir(place).root.Stat(".")
	folder, _ := t.folders.Locate(p)
	other, err := folder.Stat(".")
	if errors.Join(ownErr, err) != nil {
		return false
	}
	return own.Sys().(*syscall.Stat_t).Dev == other.Sys().(*syscall.Stat_t).Dev
}

func (t *Trash) makePlace(place string) error {
	at := t.dir(place)
	if err := at.root.MkdirAll(at.name, 0o700); err != nil {
		return err
	}
	for ; at.name != "."; at = at.dir() {
		if err := at.dir().sync(); err != nil {
			return err
		}
	}
	return nil
}

// Mover carries out moves.
type Mover struct {
	*Trash
	// Step is the room in bytes that a move may take while it copies.
	Step int64
	// Own makes sure that a file of the folders, if it exists, may be written and has no other name. Otherwise
	// truncating it would also change its hard links.
	Own func(p string) error
}

// Discard moves a file of the folders, or its end, into the trash.
func (m Mover) Discard(move Move) error {
	root, name := m.folders.Locate(string(move.Path))
	return m.move(move, location{root, name}, m.locate(move.File))
}

// Recover undoes Discard. The file of the folders must end before the first block that it gets.
func (m Mover) Recover(move Move) error {
	root, name := m.folders.Locate(string(move.Path))
	from := m.locate(move.File)
	if err := m.move(move, from, location{root, name}); err != nil {
		return err
	}
	return from.root.RemoveAll(from.name)
}

// Flush makes the trash's side of some moves durable, and lists the result.
func (t *Trash) Flush(moves []Move) error {
	for _, place := range placesOf(moves) {
		if err := t.dir(place).sync(); err != nil && !tree.IsGone(err) {
			return err
		}
	}
	return t.List()
}

func (m Mover) move(move Move, from, to location) error {
	// An interrupted replay has already moved the file.
	if _, err := from.root.Lstat(from.name); tree.IsGone(err) {
		return nil
	}
	if move.File.First == 0 {
		// A bind mount forbids a rename even within one disk, and the file is then copied in steps.
		if err := rename(from, to); !errors.Is(err, syscall.EXDEV) {
			return err
		}
	}
	if err := m.Own(string(move.Path)); err != nil {
		return err
	}
	return moveEnd(from, to, move.File.First, m.Step)
}

func rename(from, to location) error {
	fromDir, err := from.dir().open(os.O_RDONLY)
	if err != nil {
		return err
	}
	defer fromDir.Close()
	toDir, err := to.dir().open(os.O_RDONLY)
	if err != nil {
		return err
	}
	defer toDir.Close()
	return unix.Renameat(int(fromDir.Fd()), path.Base(from.name), int(toDir.Fd()), path.Base(to.name))
}

// moveEnd moves the blocks from first on, beginning with the last ones. It shortens the source after each step that is
// durable in the target, so the move needs room for only one step, and a power cut loses no block.
func moveEnd(from, to location, first, step int64) error {
	source, err := from.open(os.O_RDWR)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	target, err := to.open(os.O_WRONLY | os.O_CREATE)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := to.dir().sync(); err != nil {
		return err
	}
	for end := tree.Blocks(info.Size()); end > first; {
		begin := max(first, end-tree.Blocks(step))
		if err := copyBlocks(source, target, begin, end, info.Size()); err != nil {
			return err
		}
		if err := source.Truncate(begin * tree.BlockSize); err != nil {
			return err
		}
		end = begin
	}
	return source.Sync()
}

// copyBlocks copies a range of blocks, and flushes the target. It leaves holes for blocks of zeros.
func copyBlocks(source, target *os.File, begin, end, size int64) error {
	var block, zeros tree.Block
	for n := begin; n < end; n++ {
		if err := block.Read(source, n, size); err != nil {
			return err
		}
		if block == zeros {
			continue
		}
		if _, err := target.WriteAt(block.Within(n, size), n*tree.BlockSize); err != nil {
			return err
		}
	}
	return target.Sync()
}

func (l location) dir() location { return location{l.root, path.Dir(l.name)} }

func (l location) open(flags int) (*os.File, error) {
	return l.root.OpenFile(l.name, flags|openFlags, 0o600)
}

func (l location) sync() error {
	file, err := l.open(os.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close()
	return file.Sync()
}
