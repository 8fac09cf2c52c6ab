package replica_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// The steps and cases for rule 8.

// videoBytes is more than a crowded card has free, with its reserve. Such a file does not compress.
const (
	crowdedBytes = reserve + 1<<20
	videoBytes   = 3 << 20
)

// mistake loses more of the file "media/video" than a crowded card has free.
type mistake struct {
	name string
	make func(w *world)
}

func cutVideo(w *world, size int) {
	w.edit(fmt.Sprint("truncate to ", size), "media/video", func(abs string) error { return truncate(abs, size) })
}

var mistakes = []mistake{
	{"rm -r", func(w *world) { w.edit("remove", "media", os.RemoveAll) }},
	{"emptied", func(w *world) { cutVideo(w, 0) }},
	{"truncated", func(w *world) { cutVideo(w, 1+w.rand.IntN(videoBytes/8)) }},
	{"made anew", func(w *world) {
		cutVideo(w, 0)
		w.write("media/video", 0, 3*block)
	}},
	{"bit by bit", func(w *world) {
		for _, size := range []int{videoBytes*2/3 + 1, videoBytes / 3} {
			cutVideo(w, size)
			w.sleep(3 * time.Second)
		}
		w.edit("remove", "media", os.RemoveAll)
	}},
	{"renamed and changed first", removeRenamedVideo},
}

func removeRenamedVideo(w *world) {
	w.edit("rename", "media/video", func(abs string) error { return os.Rename(abs, abs+".old") })
	w.sleep(3 * time.Second)
	w.write("media/video.old", 0, 100)
	w.sleep(3 * time.Second)
	w.edit("remove", "media", os.RemoveAll)
}

// addVideo returns when all folders have it, and no journal.
func (w *world) addVideo() {
	w.edit("mkdir", "media", func(abs string) error { return os.Mkdir(abs, 0o755) })
	content := slices.Concat(w.text(videoBytes/3), w.text(videoBytes/3), w.text(videoBytes/3))
	w.edit("write", "media/video", func(abs string) error { return writeAt(abs, 0, content) })
	w.settle()
	w.stopService()
	w.sleep(noticeWithin)
	w.startService()
	w.settle()
}

// undo makes a mistake on crowded cards, lets time and some faults pass, and checks that a standby takes it back.
// It returns the state that it has restored. A rename is no removal, so the point from before that may end for its share.
func (w *world) undo(m mistake, meanwhile func(standby *device)) *state {
	good := w.judge.last.state
	for _, d := range w.devices {
		w.squeeze(d, crowdedBytes, cardInodes)
	}
	w.note("MISTAKE %s", m.name)
	standby := pick(w, w.where((*device).ready))
	m.make(w)
	for range 4 {
		w.sleep(w.upTo(noticeWithin))
		w.write("counter", 0, 2*block)
	}
	meanwhile(standby)
	w.sleep(time.Minute)
	w.settle()
	ways := w.wholeWaysOn(standby)
	i := slices.IndexFunc(ways, func(y *way) bool { return y.state.key == good.key })
	if i < 0 {
		i = slices.IndexFunc(ways, func(y *way) bool { return y.state.entries["media/video.old"].size == good.entries["media/video"].size })
	}
	if i < 0 {
		w.fail("rule 8: %s has no way back from the mistake, but only %v", standby, ways)
	}
	if err := w.restore(ways[i], nil); err != nil {
		w.fail("rule 8: %v cannot be restored: %v", ways[i], err)
	}
	w.expectEverywhere(ways[i].state)
	return ways[i].state
}

// churn writes and removes temporary files, which together exceed the room of a crowded card.
func (w *world) churn() {
	size := (24 + w.rand.IntN(12)) * block
	for content := range slices.Chunk(w.text(1<<20), size) {
		w.edit("write", "tmp", func(abs string) error { return writeAt(abs, 0, content) })
		w.sleep(2 * time.Second)
		w.edit("remove", "tmp", os.Remove)
		w.sleep(2 * time.Second)
	}
}

// blunderAgain removes a file that no state from before the first mistake has, and that is larger than those of churn.
func (w *world) blunderAgain(standby *device) {
	const size = 48 * block
	w.squeeze(standby, crowdedBytes+2*size, cardInodes)
	w.edit("write", "letter", func(abs string) error { return writeAt(abs, 0, w.text(size)) })
	w.replayOn(standby)
	good := w.judge.last.state
	w.edit("remove", "letter", os.Remove)
	w.sleep(noticeWithin)
	w.churn()
	w.churn()
	w.sleep(noticeWithin)
	ways := w.wholeWaysOn(standby)
	if !slices.ContainsFunc(ways, func(y *way) bool { return y.state.key == good.key }) {
		w.fail("rule 8: %s has no way back from the second mistake, but only %v", standby, ways)
	}
}

// replayOn empties the journal of a standby by a stop of the service, and leaves it a standby.
func (w *world) replayOn(standby *device) {
	w.settle()
	w.stopService()
	w.sleep(noticeWithin)
	w.startService()
	w.settle()
	if w.judge.running() == standby {
		w.must(w.move(pick(w, w.where((*device).ready))))
		w.settle()
	}
}

func (w *world) wholeWaysOn(d *device) []*way {
	return slices.DeleteFunc(w.look(), func(y *way) bool { return y.device != d || !y.whole() })
}

// blunder needs a healed cluster.
func (c *campaign) blunder() {
	c.addVideo()
	c.undo(pick(c.world, mistakes), func(standby *device) {
		switch c.rand.IntN(5) {
		case 0:
			c.cutAfter(standby, 1+c.rand.IntN(8))
			standby.boot()
		case 1:
			c.must(c.move(standby))
		case 2:
			c.churn()
		case 3:
			c.blunderAgain(standby)
		}
	})
}

func TestMistakeBeyondTheFreeSpaceIsUndone(t *testing.T) {
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			scene(t, setup{devices: 3, copyBytes: 32 * block, journalBytes: 8 * block}, ledger, func(w *world, _, _ *device) {
				w.addVideo()
				good := w.judge.last.state
				if wrong := exactly(good)(w.undo(m, func(*device) {})); wrong != "" {
					w.fail("the point from before the first step has ended: %s", wrong)
				}
			})
		})
	}
}

func TestTemporaryFilesLeaveTheWayBack(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: 32 * block}, ledger, func(w *world, _, _ *device) {
		w.addVideo()
		w.undo(mistakes[0], func(*device) { w.churn() })
	})
}

func TestTemporaryFilesLeaveTheWayBackFromASecondMistake(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: 32 * block}, ledger, func(w *world, _, _ *device) {
		w.addVideo()
		w.undo(mistakes[0], w.blunderAgain)
	})
}

func TestTemporaryFilesInTheJournalLeaveAPackedWayBack(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, _ *device) {
		w.addVideo()
		standby := w.where((*device).ready)[0]
		good := w.judge.last.state
		mistakes[0].make(w)
		w.replayOn(standby)
		w.squeeze(standby, crowdedBytes, cardInodes)
		for range 4 { // beyond the points that removals get in an hour
			w.churn()
		}
		ways := w.wholeWaysOn(standby)
		if !slices.ContainsFunc(ways, func(y *way) bool { return y.state.key == good.key }) {
			w.fail("rule 8: there are only %v", ways)
		}
	})
}

func TestCameraLeavesTheFilesOfARemoval(t *testing.T) {
	const recordings, size = 4, 24 * block
	scene(t, setup{devices: 2, copyBytes: 1}, map[string]int{"letter": 2 * size}, func(w *world, _, b *device) {
		w.squeeze(b, crowdedBytes+recordings*size, cardInodes)
		for i := range 30 {
			w.edit("write", fmt.Sprint("film", i), func(abs string) error { return writeAt(abs, 0, w.text(size)) })
			if i >= recordings {
				w.edit("remove", fmt.Sprint("film", i-recordings), os.Remove)
			}
			w.sleep(3 * time.Second)
			if i == recordings {
				w.edit("remove", "letter", os.Remove)
				w.sleep(3 * time.Second)
			}
		}
		w.expectWarning(b, api.WarningDataHistory)
		if letters, _ := filepath.Glob(fmt.Sprint(b.private, "/trash/*-", 2*size)); len(letters) != 1 {
			w.fail("the trash has only %v", w.list(b.private+"/trash"))
		}
	})
}

func TestPowerCutWhileTheTrashMoves(t *testing.T) {
	const stride = 7
	files := map[string]int{"photo": 3 * block, "film": 60 * block, "db": 4 * block}
	scene(t, setup{devices: 2, ext4: true, copyBytes: 1, journalBytes: block}, files, func(w *world, _, _ *device) {
		good := w.judge.last.state
		for n, tripped := 1+int(*firstSeed)%stride, true; tripped; n += stride {
			d := w.where((*device).ready)[0]
			cut := func() {
				tripped = w.cutAtOpen(d, n)
				d.boot()
			}
			w.edit("remove", "photo", os.Remove)
			w.edit("truncate", "film", func(abs string) error { return truncate(abs, 5*block+1) })
			w.empty("db")
			cut()
			w.write("db", 0, 100)
			w.settle()
			ways := slices.DeleteFunc(w.look(), func(y *way) bool { return y.device != d || !y.whole() || y.state.key != good.key })
			if len(ways) == 0 {
				w.fail("after a cut at open %d, there is no way back", n)
			}
			_ = w.restore(ways[0], cut) // the judge checks on which data the service returns
			if w.settle(); w.judge.last.state.key != good.key {
				w.must(w.restore(ways[0], nil))
				w.settle()
			}
			for _, y := range w.look() { // or their packs would spare the next round the trash
				w.drop(y)
			}
			w.sleep(noticeWithin)
		}
	})
}
