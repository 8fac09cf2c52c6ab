package replica_test

import (
	"archive/tar"
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"
)

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// awaitMessages returns at the nth next message of a device, so within a call or just after one. It reports whether
// that, or the card's tripwire, has come in time.
func (w *world) awaitMessages(d *device, n int, limit time.Duration) (blown bool) {
	a := d.agent
	fuse, blow := context.WithCancel(context.Background())
	defer blow()
	a.fuse = n
	a.blow = blow
	w.yield(func() { pause(fuse, limit) })
	a.fuse = 0
	return fuse.Err() != nil
}

// cutAfter cuts the power of a device at its nth next message.
func (w *world) cutAfter(d *device, n int) {
	w.awaitMessages(d, n, ttl)
	d.cutPower()
}

// cutAtOpen cuts the power of a device with ext4 at its nth next open(2), or else after a TTL. It reports whether there
// were so many.
func (w *world) cutAtOpen(d *device, n int) (tripped bool) {
	t, err := newTripwire(d.medium.(*ext4), n)
	w.must(err)
	d.tripwire.Store(t)
	w.awaitMessages(d, 0, ttl)
	tripped = d.tripped()
	w.note("%s: has reached open number %d: %t", d, n, tripped)
	d.cutPower()
	return tripped
}

// squeeze leaves so much room on a card.
func (w *world) squeeze(d *device, bytes, inodes int64) {
	w.note("%s: CARD has %d bytes and %d inodes left", d, bytes, inodes)
	w.must(d.card.leave(bytes, inodes))
	d.tight = true
	d.tightSince = time.Now()
}

// relieve gives a card its room back, and the device the time to notice.
func (w *world) relieve(d *device) {
	w.note("%s: CARD has room again", d)
	w.must(d.card.leave(cardBytes, cardInodes))
	w.work(noticeWithin)
	d.tight = false
}

// flip damages the first byte from an offset on that is not zero, as the others may be holes or padding. It
// returns the offset of that byte, or -1.
func (w *world) flip(d *device, abs string, from int, mask byte) int {
	content, err := os.ReadFile(abs)
	w.must(err)
	i := slices.IndexFunc(content[from:], func(b byte) bool { return b != 0 })
	if i < 0 {
		return -1
	}
	w.note("%s: FLIP byte %d of %s", d, from+i, abs)
	file, err := flipBits(abs, from+i, mask)
	d.flips = append(d.flips, file)
	d.flipped = true
	d.refusals++
	d.flippedAt = time.Now()
	if filepath.Dir(abs) == filepath.Join(d.private, "history") {
		d.historyFlips = append(d.historyFlips, filepath.Base(abs))
	} else {
		d.badFiles = true
	}
	if d.off() || w.set("").Holder != d.id {
		d.closeFlips()
	}
	w.must(err)
	return from + i
}

// flipData damages a file in the folder.
func (w *world) flipData(d *device, name string, from int) int {
	offset := w.flip(d, filepath.Join(d.folder, name), from, damageBit)
	if offset >= 0 && d.agent != nil && w.set("").Holder == d.id && !d.authoring {
		w.judge.excused[offset] = true // the takeover may have checked the file already, and the program has yet to start
	}
	if offset >= 0 && d.runs() {
		damage := w.judge.last.state.damage
		damage[name] = append(damage[name], offset)
	}
	return offset
}

// flipAnyData damages a random file in the folder, and returns its name, or "".
func (w *world) flipAnyData(d *device) string {
	if d.runs() {
		// Damage to a write that no hash covers yet is that write, for all that the product can know.
		run := w.judge.last
		if w.sleep(maxLoss + ttl); w.judge.last != run {
			return ""
		}
	}
	s, err := readFolder(d.folder, nil)
	w.must(err)
	name := pick(w, s.namesOf(tar.TypeReg))
	if s.entries[name].size == 0 || s.damage[name] != nil || w.judge.byHand[name] { // no hash covers an edit either
		return ""
	}
	offset := w.flipData(d, name, w.rand.IntN(s.entries[name].size))
	if offset < 0 {
		return ""
	}
	if alone := d.current() && len(w.set("").Current) == 1; alone && d.unsealed {
		w.judge.excused[offset] = true // no other device need have a good copy
	}
	return name
}

// flipAnyPrivate damages a random file in the private directory. Each kind of file is equally likely.
func (w *world) flipAnyPrivate(d *device) { w.flipAnyBelow(d, pick(w, w.list(d.private))) }

func (d *device) flipsOf(name string) int {
	return len(slices.DeleteFunc(slices.Clone(d.historyFlips), func(other string) bool { return other != name }))
}

func (w *world) flipAnyBelow(d *device, kind string) {
	var files []string
	_ = filepath.Walk(kind, func(abs string, info fs.FileInfo, err error) error { // a device that never ran has none
		if err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			files = append(files, abs)
		}
		return nil
	})
	if abs := pick(w, files); abs != "" {
		content, err := os.ReadFile(abs)
		w.must(err)
		used := len(content)
		for used > 1 && content[used-1] == 0 {
			used--
		}
		// The share of the size is drawn, because the size itself depends on random IDs.
		w.flip(d, abs, int(w.rand.Float64()*float64(used)), 1<<w.rand.IntN(8))
	}
}

func (w *world) list(dir string) []string {
	names, err := filepath.Glob(dir + "/*")
	w.must(err)
	return names
}
