package replica_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
)

// The steps and cases for rule 9.

// verify types `data verify`, and returns the result of one device.
func (w *world) verify(d *device) (result replica.Verification) {
	w.must(w.command(d, func(ctx context.Context, a *agent) error {
		copies, err := replica.Copies(ctx, a, lockName)
		for _, c := range copies {
			if c.Device == d.id {
				result = replica.Verify(ctx, a, lockName, c, func(replica.Verification) {})
			}
		}
		return err
	}, nil))
	w.note("DATA verify on %s: %+v", d, result)
	if result.Error != "" || !result.Done {
		w.fail("rule 9: %s cannot be verified: %s", d, result.Error)
	}
	return result
}

// judgeVerify checks that a verification names just the states that lack files, and has left no file lost that another
// device has in its packs. All devices must be ready, and have room.
func (w *world) judgeVerify(d *device) {
	result := w.verify(d)
	w.settle()
	for _, y := range w.look() {
		if y.device != d || !y.complete {
			continue
		}
		lacking, exported := w.examine(y)
		if !exported || (len(lacking) > 0 && !slices.Contains(result.Incomplete, y.ID)) {
			w.fail("rule 9: after a verification, the export of %v fails, or lacks %q", y, lacking)
		}
		for _, abs := range lacking {
			if donor := w.donorOf(y, strings.TrimPrefix(abs, d.folder+"/")); donor != nil {
				w.fail("rule 9: %v lacks %s, which %v has", y, abs, donor)
			}
		}
	}
}

// donorOf returns a state on another, sound card that has a file of y, or nil.
func (w *world) donorOf(y *way, name string) *way {
	if _, named := y.state.entries[name]; !named || y.state.damage[name] != nil {
		return nil
	}
	for _, other := range w.ways.listed {
		if other.device == y.device || other.device.flipped {
			continue
		}
		if !other.StandsAlone() || !other.complete {
			continue
		}
		if other.state.entries[name] == y.state.entries[name] && other.state.damage[name] == nil {
			return other
		}
	}
	return nil
}

func TestNewHolderFetchesWhatItHasRemoved(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: block}, map[string]int{"photo": 50 * block, "db": 100}, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.must(w.move(b))
		w.awaitRun(b)
		w.settle()
		y := w.wayTo(good, "photo")
		w.edit("remove", "photo", os.Remove)
		w.write("db", 0, 100)
		w.must(w.restore(y, nil))
		w.expectEverywhere(good)
	})
}

// Each reader meets the damage before anything else has noticed it.
func TestDamagedBlockIsFetched(t *testing.T) {
	readers := map[string]func(*world, *way) bool{
		"restore": func(w *world, y *way) bool { return w.restore(y, nil) == nil },
		"export": func(w *world, y *way) bool {
			lacking, exported := w.examine(y)
			return exported && len(lacking) == 0
		},
		"verify": func(w *world, y *way) bool {
			result := w.verify(y.device)
			return result.Whole() && result.Fetched > 0 && result.Damaged != ""
		},
	}
	for name, succeeds := range readers {
		for place, copyBytes := range map[string]int64{"history": 0, "trash": 1} {
			t.Run(name+" from "+place, func(t *testing.T) {
				scene(t, setup{copyBytes: copyBytes, journalBytes: block}, map[string]int{"a photo": 9 * block, "db": 9}, func(w *world, _, _ *device) {
					good := w.judge.last.state
					w.edit("remove", "a photo", os.Remove)
					w.sleep(time.Minute)
					y := w.wayTo(good, "a photo")
					// A single bit of a compressed frame may change no block, and the device then needs no other.
					for at := 100; at < 116; at++ {
						w.flip(y.device, w.list(y.device.private + "/" + place)[0], at, 0xff)
					}
					if !succeeds(w, y) {
						w.fail("%v is not healed", y)
					}
				})
			})
		}
	}
}

func TestLostPacksAreFetchedUnasked(t *testing.T) {
	scene(t, setup{journalBytes: block}, map[string]int{"photo": 90 * block, "db": 9}, func(w *world, _, b *device) {
		w.edit("remove", "photo", os.Remove)
		w.settle()
		b.cutPower()
		for _, name := range w.list(b.private + "/history") {
			if strings.HasSuffix(name, ".pack") {
				w.flip(b, name, 0, 1)
				w.must(os.Remove(name))
			}
		}
		b.boot()
		w.sleep(time.Minute)
		for _, other := range w.where(func(d *device) bool { return d != b }) {
			other.cutPower()
		}
		if result := w.verify(b); result.States == 0 || !result.Whole() {
			w.fail("the states are not healed")
		}
	})
}

func TestVerifyNamesWhatNoDeviceHas(t *testing.T) {
	scene(t, setup{devices: 2, copyBytes: 1, journalBytes: block}, map[string]int{"photo": 9 * block, "db": 9}, func(w *world, _, b *device) {
		w.edit("remove", "photo", os.Remove)
		w.settle()
		w.flip(b, w.list(b.private + "/trash")[0], 100, 1)
		if result := w.verify(b); result.Whole() || !slices.Equal(result.Lost, []string{b.folder + "/photo"}) {
			w.fail("the photo is not named")
		}
	})
}

func TestReplayChecksThePacksBeforeItRemoves(t *testing.T) {
	scene(t, setup{devices: 2}, map[string]int{"a photo": 9 * block, "db": 9}, func(w *world, _, b *device) {
		good := w.judge.last.state
		w.write("db", 0, 9)
		w.sleep(time.Minute)
		w.flip(b, w.list(b.private + "/history")[0], 60, 1)
		w.edit("remove", "a photo", os.Remove)
		w.settle()
		b.cutPower()
		b.boot()
		w.settle()
		w.wayTo(good, good.names()...)
	})
}

func TestDestroyedStateIsNamedUntilItIsDropped(t *testing.T) {
	scene(t, setup{devices: 2}, ledger, func(w *world, _, b *device) {
		w.write("ledger", 0, 100)
		w.settle()
		id := w.look()[0].ID
		b.cutPower()
		for _, at := range []int{50, block + 50} {
			w.flip(b, b.private+"/history/0000000000000001.state", at, 1)
		}
		b.boot()
		w.sleep(time.Minute)
		if !slices.Equal(w.verify(b).Incomplete, []uint64{id}) {
			w.fail("state %d is not named", id)
		}
		if w.drop(w.look()[0]); !w.verify(b).Whole() {
			w.fail("state %d is still named", id)
		}
	})
}
