package replica_test

import (
	"archive/tar"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// leftByLook reports whether a file is one that SQLite leaves beside a database after a read. The program makes none.
func leftByLook(name string, size int) bool {
	return strings.HasSuffix(name, "-shm") || (strings.HasSuffix(name, "-wal") && size == 0)
}

// lookAt is `sqlite3 -readonly` for a file of a standby.
func (w *world) lookAt(d *device, name string) {
	w.note("%s: LOOK at %s", d, name)
	abs := filepath.Join(d.folder, name)
	_, err := os.ReadFile(abs)
	w.must(err)
	if _, err := os.Stat(abs + "-wal"); err != nil {
		w.must(writeAt(abs+"-wal", 0, nil))
	}
	w.must(writeAt(abs+"-shm", 0, w.text(8*block)))
}

// touch is touch(1) for a file of a standby.
func (w *world) touch(d *device, name string) {
	w.note("%s: TOUCH %s", d, name)
	w.must(os.Chtimes(filepath.Join(d.folder, name), time.Time{}, time.Now()))
	d.editedAt = time.Now()
}

// editByHand changes or adds a file of a standby.
func (w *world) editByHand(d *device, name string) {
	w.note("%s: EDIT %s", d, name)
	w.must(writeAt(filepath.Join(d.folder, name), 0, w.text(50)))
	w.must(d.card.flush())
	w.judge.byHand[name] = true
	d.editedAt = time.Now()
}

// edited reports whether a person has changed the folder so lately that the device need not know it yet.
func (d *device) edited() bool {
	return !d.editedAt.IsZero() && (!d.open() || time.Since(d.editedAt) < noticeWithin || time.Since(d.startedAt) < noticeWithin)
}

// anyFile returns the name of a random file in the folder of a device, or "".
func (w *world) anyFile(d *device) string {
	s, err := readFolder(d.folder, nil)
	w.must(err)
	return pick(w, s.namesOf(tar.TypeReg))
}

// apartFromEdits is the wish for a state in all files that no person has edited.
func (j *judge) apartFromEdits(want *state) wish {
	return func(s *state) string { return exactly(want.except(j.byHand))(s.except(j.byHand)) }
}

// expectConfirmed checks that `data use --force` on an edited standby gives the version that it has confirmed.
func (w *world) expectConfirmed(d *device, confirmed *state) {
	w.t.Helper()
	if d.runs() {
		return // the judge has seen the start
	}
	kept := func(s *state) string {
		if wrong := w.judge.apartFromEdits(confirmed)(s); wrong != "" {
			return "rule 7: confirmed versions are gone: " + wrong
		}
		return ""
	}
	w.must(w.use(d, true, kept, nil))
}
