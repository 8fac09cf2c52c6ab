package outbox

import "slices"

// tail decides where the next records of a segment go.
//
// Small records must share a block, or a month of readings would take ten gigabytes. But a power cut may spoil a block
// while it is rewritten, with the confirmed records in it. So the unfinished block takes turns between its home and the
// spare block after it, and each write goes to the one with the older copy.
type tail struct {
	// home is the number of the unfinished block. The blocks before it are never written again.
	home int
	// payload has the records of the unfinished block.
	payload []byte
	// inSpare means that only the block after home has all of payload.
	inSpare bool
}

// blockWrite puts a payload into the blocks from start on.
type blockWrite struct {
	start   int
	payload []byte
}

func (w blockWrite) end() int { return w.start + blocksFor(len(w.payload)) }

// newest returns the write that stores the unfinished block.
func (t tail) newest() blockWrite {
	if t.inSpare {
		return blockWrite{t.home + 1, t.payload}
	}
	return blockWrite{t.home, t.payload}
}

// with returns the tail after more payload, and the writes for one flush, in the order of their blocks.
func (t tail) with(more []byte) (next tail, writes []blockWrite) {
	switch {
	case len(more) > blockPayload:
		large := blockWrite{t.newest().end(), more}
		return tail{home: large.end()}, []blockWrite{large}
	case len(t.payload) == 0:
		next = tail{home: t.home, payload: more}
	case len(t.payload)+len(more) <= blockPayload:
		next = tail{home: t.home, payload: slices.Concat(t.payload, more), inSpare: !t.inSpare}
	default:
		// The full block goes home, so that its spare block can be the next home.
		if t.inSpare {
			writes = []blockWrite{{t.home, t.payload}}
		}
		next = tail{home: t.home + 1, payload: more, inSpare: t.inSpare}
	}
	return next, append(writes, next.newest())
}
