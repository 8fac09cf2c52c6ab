package trash

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
)

const (
	privateName = "trash"
	// folderName lies below .edgeraft, which replication always excludes.
	folderName = ".edgeraft/trash"
	// FileMemory is about the memory that the Trash takes for each File.
	FileMemory = 64
)

// Amount is some room on a disk.
type Amount struct{ Bytes, Files int64 }

// Trash is the trash of one copy of the data. It is not safe for concurrent use.
type Trash struct {
	private *os.Root
	// shown is the path of the private directory as people know it.
	shown string
	// folders is nil if the folders cannot be opened.
	folders *tree.Folders
	// files has the listed files, oldest first.
	files []File
	// taken has the sums of those files by their place.
	taken map[string]Amount
}

// Open lists the trash of the private directory dir, and that of the folders. The caller must call Close.
func Open(dir, shown string, folders *tree.Folders) (*Trash, error) {
	private, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	t := &Trash{private: private, shown: shown, folders: folders}
	if err := t.List(); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close closes the private directory.
func (t *Trash) Close() { _ = t.private.Close() }

// location is a name below an open directory.
type location struct {
	root *os.Root
	name string
}

func (t *Trash) dir(place string) location {
	if place == "" {
		return location{t.private, privateName}
	}
	root, _ := t.folders.Locate(place)
	return location{root, folderName}
}

func (t *Trash) locate(f File) location {
	dir := t.dir(f.Place)
	return location{dir.root, path.Join(dir.name, f.name())}
}

// parent returns the folder or the private directory of a place.
func (t *Trash) parent(place string) string {
	if place == "" {
		return t.shown
	}
	return t.folders.Abs(place)
}

// Abs returns the path of a File as people know it.
func (t *Trash) Abs(f File) string { return filepath.Join(t.parent(f.Place), t.locate(f).name) }

// List reads the directories anew.
func (t *Trash) List() error {
	places := []string{""}
	if t.folders != nil {
		places = append(places, t.folders.Roots()...)
	}
	var files []File
	for _, place := range places {
		found, err := t.listPlace(place)
		if err != nil && !tree.IsGone(err) {
			return fmt.Errorf("list the trash of %s: %w", t.parent(place), err)
		}
		files = append(files, found...)
	}
	slices.SortFunc(files, func(a, b File) int { return cmp.Or(cmp.Compare(a.Point, b.Point), cmp.Compare(a.Path, b.Path)) })
	t.set(files)
	return nil
}

// Vanished reports whether somebody has removed a directory with listed files.
func (t *Trash) Vanished() bool {
	for place := range t.taken {
		at := t.dir(place)
		if _, err := at.root.Lstat(at.name); tree.IsGone(err) {
			return true
		}
	}
	return false
}

func (t *Trash) listPlace(place string) (files []File, err error) {
	at := t.dir(place)
	dir, err := at.root.OpenFile(at.name, os.O_RDONLY|openFlags, 0)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	for {
		names, err := dir.Readdirnames(1024)
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if f, valid := parseName(place, name); valid {
				files = append(files, f)
			}
		}
	}
}

func (t *Trash) set(files []File) {
	t.files = files
	t.taken = map[string]Amount{}
	for _, f := range files {
		sum := t.taken[f.Place]
		t.taken[f.Place] = Amount{sum.Bytes + f.Used, sum.Files + 1}
	}
}

// Files returns all files, oldest first. The caller must not change the result. t may be nil.
func (t *Trash) Files() []File {
	if t == nil {
		return nil
	}
	return t.files
}

// ByPath returns the files by their field Path. t may be nil.
func (t *Trash) ByPath() map[uint64][]File {
	files := map[uint64][]File{}
	for _, f := range t.Files() {
		files[f.Path] = append(files[f.Path], f)
	}
	return files
}

// AnyDisk stands for all disks, where an argument names a disk by one of its directories.
const AnyDisk = ""

// placesOn returns the places that have files, and are on the disk of a directory.
func (t *Trash) placesOn(dir string) []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(t.taken)), func(place string) bool {
		return dir != AnyDisk && tree.MountOf(t.parent(place)) != tree.MountOf(dir)
	})
}

// Taken returns what the trash takes on the disk of a directory.
func (t *Trash) Taken(dir string) (sum Amount) {
	for _, place := range t.placesOn(dir) {
		sum.Bytes += t.taken[place].Bytes
		sum.Files += t.taken[place].Files
	}
	return sum
}

// Trim deletes the oldest files on the disk of a directory, until it has freed an amount or none is left. It leaves the
// files for which spared is true. spared may be nil.
func (t *Trash) Trim(dir string, wanted Amount, spared func(File) bool) error {
	places := t.placesOn(dir)
	return t.delete(func(f File) bool {
		if max(wanted.Bytes, wanted.Files) <= 0 {
			return false
		}
		if stays := spared != nil && spared(f); stays || !slices.Contains(places, f.Place) {
			return false
		}
		wanted.Bytes -= f.Used
		wanted.Files--
		return true
	})
}

// Expire deletes the files that no state from this number on can need.
func (t *Trash) Expire(oldestPoint uint64) error {
	if len(t.files) == 0 || t.files[0].Point >= oldestPoint {
		return nil
	}
	return t.delete(func(f File) bool { return f.Point < oldestPoint })
}

// delete removes the files for which ends is true, except those that an interrupted restore has yet to move back.
func (t *Trash) delete(ends func(File) bool) (failure error) {
	// A plan that cannot be read protects nothing, because no replay follows it.
	plan, _ := t.LoadPlan()
	owed := map[File]bool{}
	for _, move := range plan.Recover {
		owed[move.File] = plan.Stage != Done
	}
	t.set(slices.DeleteFunc(t.files, func(f File) bool {
		if owed[f] || !ends(f) {
			return false
		}
		at := t.locate(f)
		if err := at.root.RemoveAll(at.name); err != nil {
			failure = fmt.Errorf("empty the trash of %s: %w", t.parent(f.Place), err)
			return false
		}
		return true
	}))
	return failure
}
