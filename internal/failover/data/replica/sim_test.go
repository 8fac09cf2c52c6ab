package replica_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestSimulation")
	seedCount = flag.Uint64("seeds", 20, "the number of seeds of TestSimulation")
)

const stepsPerSeed = 20

// TestSimulation runs two or three Replicas under the shipped lease loop, on real files and a fake clock. It mixes the
// program's writes with moves, power cuts, partitions, late commits, slow boots, crash loops, full cards, damage on one
// card, looks and edits on standbys, and the data commands. It checks:
//
//  1. Damage never spreads, and a warning names the card.
//  2. A saved state has existed, can be restored, and ends only for a reason. A failed restore changes nothing.
//     One that borrows nothing keeps its ID and its bytes, unless the card damages the packs themselves. Any other loses
//     only what the local program, a person or the card has changed. An export names each file that it lacks.
//  3. A standby that is shown as ready can take over.
//  4. A failover loses no more than the bound, and a planned move nothing.
//  5. No program starts while a reachable, able, current device has newer data. A dead device adds no wait. If newer
//     data turns up later, a warning names it.
//  6. After any interruption of restore, import or `data use`, the service returns by itself on the old or the new data.
//  7. Looking at a standby does no harm, and confirmed versions are never discarded before newer ones arrive.
//  8. A removal or truncation beyond the free space can be undone, and all devices then follow again.
//  9. A flipped byte ends no saved state, costs no list, and harms no later state. A verification heals what another
//     device has, and names the rest.
//
// Two seeds in five have cards with ext4, on which a power cut loses unflushed writes and may come within the store's
// work. A seed usually replays; the product's random IDs and the order of goroutines are not fixed.
//
//	go test ./internal/failover/data/replica -run Simulation -seed 17 -seeds 1 -trace -v
func TestSimulation(t *testing.T) {
	needExt4(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			s := setup{seed: seed, devices: 3, journalBytes: []int64{32 << 10, 128 << 10, 0}[seed%3], ext4: seed%5 < 2}
			if seed%4 == 0 {
				s.devices = 2
			}
			if seed%7 == 3 || seed%7 == 6 {
				s.copyBytes = 8 * block
			}
			simulate(t, s, func(w *world) { (&campaign{world: w}).run() })
		})
	}
}

// campaign is the random story of one seed.
type campaign struct {
	*world
	badCard *device // nil if no card damages files
	archive []byte  // of the last export
}

func (c *campaign) run() {
	c.provide(c.devices[0], map[string]int{flows: 300, "db": 12 * block, "logs/today": 5000})
	if c.chance(4) {
		c.provide(c.devices[1], map[string]int{"stock.conf": 100})
	}
	c.found()
	c.settle()
	steps := []func(){
		c.idle, c.moveAtRandom, c.moveAtRandom, c.cutAny, c.cutAny, c.cutAll, c.bootAny, c.bootAny, c.bootAny, c.failOver,
		c.crashLoop, c.restart, c.useAny, c.restoreAny, c.exportNow, c.importAny, c.dropAny,
		c.partition, c.outage, c.commitLate, c.drainAny, c.preferAny, c.lookAndFailOver,
	}
	if c.chance(2) {
		steps = append(steps, c.editAny, c.editAndFailOver)
	}
	// A fault excuses some failures, so there are also seeds without it.
	if !c.ext4 && c.chance(2) {
		c.badCard = pick(c.world, c.devices)
		steps = append(steps, c.flipAndRead)
		steps = append(steps, slices.Repeat([]func(){c.flipAny}, 1+c.rand.IntN(8))...)
	} else if !c.ext4 && c.chance(2) {
		c.badCard = pick(c.world, c.devices)
		steps = append(steps, slices.Repeat([]func(){c.flipPacks}, 2+c.rand.IntN(6))...)
	}
	if !c.ext4 && c.chance(2) {
		steps = append(steps, c.fillAndFailOver, c.fillAndFailOver)
		steps = append(steps, slices.Repeat([]func(){c.fillOrFree}, 1+c.rand.IntN(6))...)
	}
	for range stepsPerSeed {
		c.work(c.upTo(6 * time.Second))
		pick(c.world, steps)()
		c.judgeOwedWarning()
		c.judgeLosses()
		if c.chance(2) {
			c.look()
		}
	}
	c.heal()
	if c.badCard != nil {
		c.judgeVerify(c.badCard)
	} else if !c.ext4 {
		c.blunder()
	}
}

func (c *campaign) idle() { c.sleep(c.upTo(30 * time.Second)) }

func (c *campaign) moveAtRandom() {
	to := pick(c.world, c.where((*device).ready))
	if to == nil {
		return
	}
	c.editAtRandom()
	if c.move(to) != nil || !c.chance(4) {
		return
	}
	c.sleep(c.upTo(time.Second))
	c.interruption(to)()
}

func (c *campaign) cutAny() {
	if d := pick(c.world, c.where((*device).on)); d != nil {
		c.cutAfter(d, 1+c.rand.IntN(8))
		if c.chance(2) {
			c.work(c.upTo(3 * ttl))
			d.boot()
		}
	}
}

func (c *campaign) bootAny() {
	if d := pick(c.world, c.where((*device).off)); d != nil {
		d.boot()
	}
}

// reliable reports whether a device must be able to take over.
func (d *device) reliable() bool { return d.ready() && d.sound() }

// failOver checks that the program starts again if a standby with a sound card is shown as ready.
func (c *campaign) failOver() {
	holder := c.judge.running()
	sound := c.where((*device).reliable)
	if holder == nil || len(sound) == 0 {
		return
	}
	last := c.judge.last
	holder.cutPower()
	if !c.within(ttl+noticeWithin, func() bool { return c.judge.last != last }) {
		c.fail("rule 3: %v was shown as ready, but the program does not start", sound)
	}
}

func (c *campaign) restart() {
	c.stopService()
	c.sleep(c.upTo(noticeWithin))
	c.look()
	c.startService()
}

// crashLoop empties the file that the program needs, and may let it fail over.
func (c *campaign) crashLoop() {
	if s := c.judge.last.state; !c.calm() || s.entries[flows].size == 0 || s.damage[flows] != nil {
		return
	}
	c.sleep(3 * time.Second)
	witnesses := c.where((*device).reliable)
	if c.judge.running() == nil {
		return
	}
	c.empty(flows)
	c.sleep(10*time.Second + c.upTo(time.Minute))
	back := slices.DeleteFunc(slices.Clone(c.look()), func(y *way) bool { return !y.whole() || y.state.entries[flows].size == 0 })
	if len(back) == 0 && len(witnesses) > 0 {
		c.fail("rule 2: after the crash loop, no saved state has the content of %s", flows)
	}
	if len(back) > 0 {
		_ = c.restore(back[len(back)-1], nil) // restore has judged the failure
	}
	c.mendFlows()
}

// mendFlows is a person who ends a crash loop with an editor.
func (c *campaign) mendFlows() {
	if c.crashes() && c.within(noticeWithin, func() bool { return c.judge.running() != nil }) && c.crashes() {
		c.write(flows, 0, 300)
	}
}

func (c *campaign) useAny() {
	if d := pick(c.world, c.where((*device).on)); d != nil {
		c.maybeInterrupt(d, func(meanwhile func()) error { return c.use(d, false, c.judge.unknown, meanwhile) })
		c.mendFlows()
	}
}

func (c *campaign) restoreAny() {
	y := pick(c.world, c.look())
	if y == nil {
		return
	}
	if c.examine(y); y.complete && !y.missed {
		c.maybeInterrupt(y.device, func(meanwhile func()) error { return c.restore(y, meanwhile) })
		c.mendFlows()
	}
}

func (c *campaign) exportNow() {
	if c.judge.running() == nil {
		return
	}
	if archive := c.export(); archive != nil {
		c.archive = archive
	}
}

func (c *campaign) importAny() {
	if c.archive == nil {
		c.exportNow()
	} else if d := pick(c.world, c.where((*device).on)); d != nil {
		c.maybeInterrupt(d, func(meanwhile func()) error { return c.importOn(d, c.archive, meanwhile) })
		c.mendFlows()
	}
}

func (c *campaign) dropAny() {
	if y := pick(c.world, c.look()); y != nil {
		c.drop(y)
	}
}

func (c *campaign) fillOrFree() {
	if d := pick(c.world, c.devices); d.tight {
		c.relieve(d)
	} else {
		c.fill(d)
	}
}

// fillAndFailOver checks that a standby with a full card is only shown as ready if it can take over.
func (c *campaign) fillAndFailOver() {
	d := pick(c.world, c.where((*device).reliable))
	if d == nil {
		return
	}
	c.fill(d)
	for range c.rand.IntN(16) {
		if c.judge.running() != nil && !c.crashes() {
			c.write(c.newName("f"), 0, c.rand.IntN(4*block))
		}
	}
	c.sleep(noticeWithin)
	holder := c.judge.running()
	if holder == nil || !d.ready() {
		return
	}
	last := c.judge.last
	others := c.where(func(other *device) bool { return other != d && other != holder })
	for _, other := range others {
		other.hinder(drained)
		defer other.hinder(able)
	}
	holder.cutPower()
	if !c.within(ttl+noticeWithin, func() bool { return c.judge.last != last }) {
		c.fail("rule 3: %s was shown as ready, but the program does not start there", d)
	}
}

func (c *campaign) fill(d *device) {
	if c.chance(2) {
		c.squeeze(d, cardBytes, pick(c.world, []int64{0, 60})+c.rand.Int64N(12))
	} else {
		c.squeeze(d, pick(c.world, []int64{0, reserve, 2 * reserve})+c.rand.Int64N(64)*block, cardInodes)
	}
}

func (c *campaign) flipAny() {
	if c.chance(2) {
		c.flipAnyData(c.badCard)
	} else {
		c.flipAnyPrivate(c.badCard)
	}
}

func (c *campaign) flipPacks() { c.flipAnyBelow(c.badCard, c.badCard.private+"/history") }

// flipAndRead damages a standby's file, and then makes the standby read it.
func (c *campaign) flipAndRead() {
	d := c.badCard
	if !c.calm() || c.crashes() || !d.ready() || d.tight || d.edited() {
		return
	}
	c.sleep(3 * time.Second)
	since := time.Now()
	name := c.flipAnyData(d)
	s, err := readFolder(d.folder, nil)
	c.must(err)
	// The journal may have a newer version, which overwrites the damage before anything reads it.
	if name == "" || !d.ready() || s.key != c.judge.last.state.key {
		return
	}
	if c.chance(2) {
		if c.move(d) != nil {
			return
		}
	} else {
		d.cutPower()
		d.boot()
	}
	if !c.warnsSince(d, api.WarningDataDamaged, since) {
		c.fail("rule 1: %s has read its damaged %s, and no warning says so", d, name)
	}
}

// heal ends all faults. The service must then come back, on every device, and need a person only if damage has left no copy.
func (c *campaign) heal() {
	c.note("HEAL")
	c.prefer(nil)
	for _, d := range c.devices {
		if d.off() {
			d.boot()
		}
		if d.tight {
			c.relieve(d)
		}
	}
	c.await("all edits are noticed", func() bool { return len(c.where((*device).edited)) == 0 })
	c.mendFlows()
	if !c.within(patience/2, c.calm) && c.damageLeftNoCopy() {
		sound := pick(c.world, c.where(func(d *device) bool { return !d.flipped }))
		if c.use(sound, false, c.judge.unknown, nil) != nil {
			c.must(c.use(sound, true, func(*state) string { return "" }, nil))
		}
		c.mendFlows()
	}
	// A device that has lost its state takes its files for its own, and asks if they are more than the holder's.
	if c.badCard != nil && !c.within(noticeWithin, c.calm) && c.badCard.warns(api.WarningDataChoice) && c.judge.running() != nil {
		c.must(c.use(c.judge.running(), false, c.judge.unknown, nil))
	}
	c.settle()
	for _, y := range c.look() {
		if c.chance(4) {
			c.examine(y)
		}
	}
	for _, d := range c.devices {
		if d.runs() {
			continue
		}
		last := c.judge.last
		c.must(c.move(d))
		c.await("the program has moved", func() bool { return c.judge.last != last })
		if !d.flipped {
			c.awaitRun(d)
		}
		c.settle()
	}
	c.look()
}

// damageLeftNoCopy reports whether the only current device has a bad card, and says so.
func (c *campaign) damageLeftNoCopy() bool {
	d := c.badCard
	return d != nil && d.flipped && slices.Equal(c.set("").Current, []string{d.id}) && d.warns(api.WarningDataDamaged)
}
