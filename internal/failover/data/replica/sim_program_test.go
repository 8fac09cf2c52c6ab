package replica_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// flows is the file without whose content the program crashes.
	flows = "flows.json"
	block = 4096
)

func (w *world) crashes() bool {
	e, ok := w.judge.last.state.entries[flows]
	return ok && e.size == 0
}

// text returns random bytes that are not zero and lack the damageBit. A short text repeats itself, because
// deflate would otherwise take most of the time. A long one must take room also when it is compressed.
func (w *world) text(size int) []byte {
	period := 61
	if size >= 1<<20 {
		period = 1<<20 - 1
	}
	pattern := make([]byte, period)
	for i := range pattern {
		pattern[i] = byte(w.rand.Uint32())&^damageBit | 1
	}
	return bytes.Repeat(pattern, size/period+1)[:size]
}

func (w *world) newName(kind string) string {
	w.names++
	return fmt.Sprint(kind, w.names)
}

// writeAt gives the file the time of the fake clock, as the kernel of a real device would.
func writeAt(name string, offset int, content []byte) error {
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, int64(offset))
	return errors.Join(err, file.Close(), os.Chtimes(name, time.Time{}, time.Now()))
}

func truncate(name string, size int) error {
	return errors.Join(os.Truncate(name, int64(size)), os.Chtimes(name, time.Time{}, time.Now()))
}

// postdate gives a file a time that nanoseconds since 1970 cannot express in 64 bits. Where seconds have 32
// bits, it does nothing.
func postdate(name string) error {
	at, err := unix.TimeToTimespec(time.Date(2300, 1, 1, 0, 0, 0, 0, time.UTC))
	if err != nil {
		return nil
	}
	return unix.UtimesNano(name, []unix.Timespec{at, at})
}

// provide is a person who puts files of these sizes into the folder of a device.
func (w *world) provide(d *device, sizes map[string]int) *state {
	for _, name := range sortedKeys(sizes) {
		abs := filepath.Join(d.folder, name)
		w.must(errors.Join(os.MkdirAll(filepath.Dir(abs), 0o755), writeAt(abs, 0, w.text(sizes[name]))))
	}
	w.must(d.card.flush())
	s, err := readFolder(d.folder, nil)
	w.must(err)
	w.judge.existed[s.key] = s
	w.note("%s: has the files %s", d, s.key)
	return s
}

// edit is one atomic change by the running program. change gets the absolute path of name.
func (w *world) edit(verb, name string, change func(abs string) error) {
	w.t.Helper()
	d := w.judge.running()
	if d == nil {
		w.fail("the program does not run, and cannot %s %s", verb, name)
	}
	w.sleep(0)
	abs := filepath.Join(d.folder, name)
	dates := w.datesOfDirs(d)
	err := change(abs)
	if err != nil && !(d.tight && errors.Is(err, unix.ENOSPC)) {
		w.must(err)
	}
	// The date of a directory tells a removal from a loss by the card. The kernel has used the real clock, which may not have ticked.
	_, gone := os.Lstat(abs)
	for dir, date := range w.datesOfDirs(d) {
		if !date.Equal(dates[dir]) || (gone != nil && dir == filepath.Dir(abs)) {
			w.must(os.Chtimes(dir, time.Time{}, time.Now()))
		}
	}
	delete(w.judge.last.state.stamps, name) // two changes may fall into one tick of the real clock
	s, err := readFolder(d.folder, w.judge.last.state)
	w.must(err)
	w.judge.record(s)
	w.note("%s: %s %s -> %s", d, verb, name, s.key)
}

// datesOfDirs returns the directories of the program's last state that exist, by their absolute paths.
func (w *world) datesOfDirs(d *device) map[string]time.Time {
	dates := map[string]time.Time{}
	for _, name := range append(w.judge.last.state.namesOf(tar.TypeDir), "") {
		dir := filepath.Join(d.folder, name)
		if info, err := os.Lstat(dir); err == nil {
			dates[dir] = info.ModTime()
		}
	}
	return dates
}

func (w *world) write(name string, offset, size int) {
	w.t.Helper()
	w.edit(fmt.Sprintf("write %d at %d of", size, offset), name, func(abs string) error { return writeAt(abs, offset, w.text(size)) })
}

func (w *world) empty(name string) {
	w.t.Helper()
	w.edit("empty", name, func(abs string) error { return truncate(abs, 0) })
}

// editable returns the entries of a kind that random changes may touch. A write or a rename would make
// damage look like the program's own content, which nothing below the program can tell apart.
func (w *world) editable(kind byte) []string {
	s := w.judge.last.state
	damaged := sortedKeys(s.damage)
	return slices.DeleteFunc(s.namesOf(kind), func(name string) bool {
		return name == flows || slices.ContainsFunc(damaged, func(p string) bool { return strings.HasPrefix(p+"/", name+"/") })
	})
}

// editAtRandom makes one change, if the program runs.
func (w *world) editAtRandom() {
	d := w.judge.running()
	if d == nil || w.crashes() {
		return
	}
	file := pick(w, w.editable(tar.TypeReg))
	dir := pick(w, append(w.editable(tar.TypeDir), ""))
	size := w.judge.last.state.entries[file].size
	renameTo := func(name string) func(string) error {
		return func(abs string) error { return os.Rename(abs, filepath.Join(d.folder, name)) }
	}
	switch n := w.rand.IntN(27); {
	case n < 3 || file == "":
		w.write(path.Join(dir, w.newName("f")), 0, w.rand.IntN(5*block))
	case n < 9:
		w.write(file, w.rand.IntN(size+1), 1+w.rand.IntN(2*block))
	case n < 12:
		w.write(file, size, 1+w.rand.IntN(200))
	case n == 12:
		w.write(file, size+w.rand.IntN(3*block), 10)
	case n == 13:
		w.edit("truncate", file, func(abs string) error { return truncate(abs, w.rand.IntN(size+1)) })
	case n == 14:
		w.empty(file)
	case n == 15:
		w.edit("remove", pick(w, append(w.editable(tar.TypeSymlink), file)), os.Remove)
	case n == 16:
		name := path.Join(dir, w.newName("f"))
		w.edit("rename to "+name, file, renameTo(name))
	case n == 17:
		w.edit("replace", file, func(abs string) error {
			if err := writeAt(abs+".new", 0, w.text(w.rand.IntN(3*block))); err != nil {
				return err
			}
			return os.Rename(abs+".new", abs)
		})
	case n == 18:
		w.edit("chmod", file, func(abs string) error { return os.Chmod(abs, pick(w, []os.FileMode{0o600, 0o640, 0o755})) })
	case n == 19:
		w.edit("link", path.Join(dir, w.newName("l")), func(abs string) error { return os.Symlink(path.Base(file), abs) })
	case n == 20:
		w.edit("setfattr", file, func(abs string) error { return setAttribute(abs, tagAttribute, []byte(w.newName("@"))) })
	case n == 21:
		w.edit("setfacl", file, func(abs string) error { return setAttribute(abs, aclAttribute, aclFor(12345)) })
	case n == 22:
		w.edit("postdate", file, postdate)
	case n < 24 || dir == "":
		w.edit("mkdir", path.Join(dir, w.newName("d")), func(abs string) error { return os.Mkdir(abs, 0o750) })
	case n == 24:
		name := w.newName("d")
		w.edit("rename to "+name, dir, renameTo(name))
	default:
		w.edit("remove", dir, os.RemoveAll)
	}
}

// work lets the program make random changes for a while.
func (w *world) work(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		w.editAtRandom()
		w.writeBack()
		w.sleep(time.Millisecond + w.upTo(1500*time.Millisecond))
	}
}

// writeBack now and then stores some or all of what the program has not flushed.
func (w *world) writeBack() {
	d := w.judge.running()
	if d == nil || !w.ext4 {
		return
	}
	switch w.rand.IntN(8) {
	case 0:
		w.must(d.card.flush())
	case 1, 2:
		w.must(d.card.commitJournal())
	}
}
