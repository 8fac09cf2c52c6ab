package queue

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

const (
	flushTime     = 20 * time.Millisecond
	cardMebibytes = 512
)

// slowCards are the cards for measurements of time. They have no file system below them, so each fsync is one flush.
type slowCards []*powercut.Disk

// add mounts a card, and returns its folder. The card is quick until slowDown.
func (s *slowCards) add(t testing.TB) string {
	dir := filepath.Join(t.TempDir(), "card")
	*s = append(*s, lab.Disk(t, dir))
	return dir
}

func (s slowCards) slowDown() { s.setFlush(func() time.Duration { return flushTime }) }

// quickly runs a preparation that is not measured.
func (s slowCards) quickly(prepare func()) {
	s.setFlush(nil)
	defer s.slowDown()
	prepare()
}

func (s slowCards) setFlush(flush func() time.Duration) {
	for _, card := range s {
		card.Slow(flush)
	}
}

func foundOnSlowCards(t testing.TB, c *agents.Cluster) *sensor {
	var cards slowCards
	for _, a := range c.Agents {
		a.KeepDataIn(cards.add(t))
	}
	s := foundWithSensor(t, c)
	cards.slowDown()
	return s
}

// countingCards are the cards for measurements of wear. They have ext4, so the count includes its journal and whole
// blocks. Their flushes are as quick as the machine's.
type countingCards map[*agents.Agent]*lab.Card

func foundOnCountingCards(t testing.TB) (*sensor, countingCards) {
	c := agents.New(t, nil, devices)
	cards := countingCards{}
	for _, a := range c.Agents {
		cards[a] = lab.NewCard(t, t.TempDir(), cardMebibytes)
		a.KeepDataIn(filepath.Join(cards[a].Dir, "data"))
	}
	return foundWithSensor(t, c), cards
}

// written returns the bytes that reach each card while do runs.
func (c countingCards) written(do func()) map[*agents.Agent]int64 {
	bytes := map[*agents.Agent]int64{}
	for a, card := range c {
		bytes[a] = -card.Written()
	}
	do()
	for a, card := range c {
		bytes[a] += card.Written()
	}
	return bytes
}
