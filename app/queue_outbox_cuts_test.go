package app

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// flashPage is what a cheap card spoils around the write in which it loses its power.
const flashPage = 16 << 10

// cheapCard judges a sensor whose power is cut within its puts.
type cheapCard struct {
	*sensor
	dice *rand.Rand
	// values has the value of each put, in order.
	values []string
	// mayBeLost has the puts that were cut, or whose bytes were spoiled.
	mayBeLost map[string]bool
	// group has the number of the proposal in which each job has first arrived.
	group  map[string]int
	groups int
	// arrived is the index in values of the newest job that has arrived.
	arrived int
}

func (c *cheapCard) putOne() {
	value := fmt.Sprintf("<%d%s>", len(c.values), strings.Repeat("x", []int{100, 100, 1000, 3000}[c.dice.IntN(4)]))
	c.values = append(c.values, value)
	c.program.expect("POST /v1/queues/q/put?outbox=true "+value, 200, inOutbox)
}

// cutWithinAPut puts jobs until one is written into an existing file, and boots with that card.
func (c *cheapCard) cutWithinAPut() {
	var card fstest.MapFS
	var offset int
	c.onCard = func(op, path string, at int64) {
		if op == "write" {
			offset = int(at) / flashPage * flashPage
		} else if card == nil && strings.HasPrefix(filepath.Base(path), "q.") {
			card = c.card()
			c.spoil(card["outbox/"+filepath.Base(path)].Data, offset)
		}
	}
	for card == nil {
		c.putOne()
	}
	c.onCard = nil
	c.program.stop()
	c.boot(card)
}

func (c *cheapCard) spoil(file []byte, offset int) {
	// A job reaches beyond its value by less than this margin, and each sector ends with four bytes of its own.
	const margin, sector = 100, 512
	var around []byte
	for part := range slices.Chunk(file, sector) {
		around = append(around, part[:sector-4]...)
	}
	from := offset / sector * (sector - 4)
	for _, value := range c.values[max(len(c.values)-200, 0):] {
		if bytes.Contains(around[max(from-len(value)-margin, 0):min(from+flashPage+len(value)+margin, len(around))], []byte(value)) {
			c.mayBeLost[value] = true
		}
	}
	page := file[offset:min(offset+flashPage, len(file))]
	fill := c.dice.IntN(3)
	for i := range page {
		page[i] = []byte{0, 0xff, byte(c.dice.Uint32())}[fill]
	}
}

// forwardOnce makes one proposal, and judges the jobs that it brings.
func (c *cheapCard) forwardOnce() (moved bool) {
	moved = c.forwarder.round(c.t.Context(), c.forwarder.outbox.State().Backlogs)
	c.groups++
	jobs, _ := c.forwarder.Queues.List("q", 0, 0, -1)
	for _, j := range jobs {
		value := string(j.Value)
		if group, cameBefore := c.group[value]; cameBefore {
			if !slices.ContainsFunc(c.values, func(other string) bool { return c.mayBeLost[other] && c.group[other] == group }) {
				c.t.Fatalf("%.8s comes back, although no damage has hit its group", value)
			}
			continue
		}
		c.group[value] = c.groups
		for c.arrived++; c.values[c.arrived] != value; c.arrived++ {
			if !c.mayBeLost[c.values[c.arrived]] {
				c.t.Fatalf("%.8s is lost or overtaken by %.8s", c.values[c.arrived], value)
			}
		}
	}
	c.program.expect("POST /v1/queues/q/drop?state=waiting", 200, "")
	return moved
}

func TestOutboxOnACardThatSpoilsWholePages(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := &cheapCard{sensor: newSensor(t, lock.KnownLevel()), dice: rand.New(rand.NewPCG(1, 1)), mayBeLost: map[string]bool{}, group: map[string]int{}, arrived: -1}
	for cut := range 200 {
		for range 1 + c.dice.IntN(3) {
			for range c.dice.IntN(30) {
				c.putOne()
			}
			for c.dice.IntN(3) > 0 && c.forwardOnce() {
			}
		}
		if c.dice.IntN(3) == 0 {
			for c.forwardOnce() {
			}
			c.forwarder.outbox.Sweep()
		}
		c.cutWithinAPut()
		if c.socket.server.DescribeOutbox().Damaged == "" {
			t.Fatalf("cut %d is no finding", cut)
		}
		c.must(os.Remove(c.socket.server.DescribeOutbox().Damaged))
	}
	c.putOne()
	for c.forwardOnce() {
	}
	t.Logf("%d of %d jobs have arrived; %d lay in or beside the spoiled bytes", len(c.group), len(c.values), len(c.mayBeLost))
	if c.arrived != len(c.values)-1 {
		t.Errorf("the last job has not arrived")
	}
}
