package store

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const photoBytes = 256 << 10

// album is a standby with eight photos, on cards of 16 MiB.
type album struct {
	*author
	photos map[string][]byte
}

func newTmpfs(t *testing.T) string {
	testenv.Root(t)
	dir := t.TempDir()
	check(t, unix.Mount("edgeraft-test", dir, "tmpfs", 0, "size=16m,mode=0700"))
	t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func newAlbum(t *testing.T, folder, private string, copyBytes int64) *album {
	a := &album{&author{T: t, folder: folder}, map[string][]byte{}}
	check(t, os.MkdirAll(folder+"/db", 0o755))
	check(t, os.WriteFile(folder+"/db/file", blockOf('o'), 0o644))
	for i := range 8 {
		name := fmt.Sprint("photo", i)
		a.photos[name] = make([]byte, photoBytes)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(a.photos[name])
		check(t, os.WriteFile(folder+"/"+name, a.photos[name], 0o644))
	}
	a.open(Config{Layout: tree.Layout{Dirs: []string{folder}}, Dir: private, Reserve: 1 << 20, CopyBytes: copyBytes})
	t.Cleanup(func() { a.Close() })
	check(t, a.Adopt(t.Context(), authoredID))
	a.start()
	a.handOver()
	a.follow("db", 'a')
	return a
}

// removePhotos returns the point from before.
func (a *album) removePhotos() uint64 { return a.remove(slices.Collect(maps.Keys(a.photos))...) }

// remove takes one version for some files, and returns the point from before.
func (a *album) remove(names ...string) uint64 {
	var ops []tree.Op
	for _, name := range names {
		ops = append(ops, tree.Op{Verb: tree.Remove, Path: "0/" + name})
	}
	check(a.T, a.Receive(a.Context(), ops))
	check(a.T, a.Commit(a.Context(), commitOf(4, a.index.Sums())))
	check(a.T, a.Checkpoint(a.Context()))
	return a.states.LastNumber()
}

// leave fills the card of a directory until so much is free.
func (a *album) leave(dir string, bytes int64) {
	_, room, err := free(dir)
	check(a.T, err)
	check(a.T, os.WriteFile(dir+"/filler", make([]byte, room-bytes), 0o600))
}

func (a *album) expectRestore(number uint64) {
	check(a.T, a.Restore(a.Context(), number, authoredID+".1", func() error { return nil }))
	for name, want := range a.photos {
		if got, err := os.ReadFile(a.folder + "/" + name); !bytes.Equal(got, want) {
			a.Errorf("%s is not back: %v", name, err)
		}
	}
}

func TestTrashStaysOnTheDiskOfTheFolder(t *testing.T) {
	disk := newTmpfs(t)
	card := newTmpfs(t)
	a := newAlbum(t, disk+"/data", card+"/private", 1)
	a.leave(disk, 7*photoBytes)
	a.leave(card, 7*photoBytes)
	before := a.removePhotos()
	a.reopen()
	a.expectRestore(before)
}

// A snapshot may fall into a long removal. What is left by then may be little enough for the packs.
func TestRemovalInTwoVersionsIsUndone(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 3*photoBytes)
	before := a.remove("photo2", "photo3", "photo4", "photo5", "photo6", "photo7")
	check(t, a.Scan(t.Context(), authoredID))
	a.remove("photo0", "photo1")
	if trashed := len(a.states.Trash().Files()); trashed != 6 {
		t.Errorf("the trash has %d files, not the six of the first version", trashed)
	}
	a.expectRestore(before)
}

func TestTrashEndsWithItsLastPoint(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 1)
	before := a.removePhotos()
	a.follow("db", 'b')
	for _, p := range a.states.List() {
		check(t, a.states.Maintain(t.Context()))
		if files, _ := os.ReadDir(a.Dir + "/trash"); (len(files) == len(a.photos)) != (p.Number <= before) {
			t.Errorf("with the points %+v, the trash has %d files", a.states.List(), len(files))
		}
		check(t, a.states.Drop(t.Context(), p.Number))
	}
}

func TestProgramGetsNoMoreOfTheTrashThanItNeeds(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 1)
	before := a.removePhotos()
	a.start()
	a.leave(card, a.Reserve-2*photoBytes)
	check(t, a.MakeWay(t.Context()))
	past, err := a.states.OpenSnapshot(t.Context(), before)
	check(t, err)
	defer past.Close()
	if len(past.Incomplete) != 2 || a.room() < 0 || a.Notes().ShortenedAt.IsZero() {
		t.Errorf("the point lacks %q, the room is %d, and the notes are %+v", past.Incomplete, a.room(), a.Notes())
	}
}

func TestPointBeforeARemovalMayExceedItsShare(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 0)
	a.deleted = deletions{since: time.Now(), count: deletionsPerHour, byFile: map[string]int{}} // so it is an ordinary point
	before := a.removePhotos()
	a.leave(card, a.Reserve+4*photoBytes)
	for _, b := range []byte("bcd") {
		a.follow("db", b)
		check(t, a.states.Maintain(t.Context()))
	}
	check(t, os.Remove(card+"/filler"))
	a.expectRestore(before)
}

// The check has a time limit, which a simulated clock does not reach on a busy machine.
func TestTakeoverChecksThePacks(t *testing.T) { testenv.Bubble(t, takeoverChecksThePacks) }

func takeoverChecksThePacks(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 0)
	check(t, a.Checkpoint(t.Context()))
	check(t, os.Truncate(a.Dir+"/history/0000000000000001.pack", photoBytes))
	a.start()
	taken := a.states.LastNumber()
	for name := range a.photos {
		check(t, os.Remove(a.folder+"/"+name))
	}
	a.expectRestore(taken)
}

func TestRemovalNeedsNoRoomBeyondTheReserve(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 1)
	a.leave(card, a.Reserve)
	a.expectRestore(a.removePhotos())
}

func TestTruncationNeedsNoRoomBeyondTheReserve(t *testing.T) {
	card := newTmpfs(t)
	a := newAlbum(t, card+"/data", card+"/private", 1)
	a.leave(card, a.Reserve)
	empty := a.index.Get("0/photo0").Meta
	empty.Size = 0
	check(t, a.Receive(t.Context(), []tree.Op{{Verb: tree.Put, Path: "0/photo0", Meta: empty}}))
	check(t, a.Commit(t.Context(), commitOf(4, a.index.Sums())))
	check(t, a.Checkpoint(t.Context()))
	a.expectRestore(a.states.LastNumber())
}

func TestListNoticesALostTrash(t *testing.T) {
	a := newAlbum(t, newTmpfs(t)+"/data", newTmpfs(t)+"/private", 1)
	a.removePhotos()
	check(t, os.RemoveAll(a.folder+"/.edgeraft"))
	for range 2 {
		check(t, a.states.Maintain(t.Context()))
	}
	if p := a.states.List()[0]; p.Lacks == "" {
		t.Errorf("the point is %+v", p)
	}
}
