package comms

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestPieceAndAckFormats(t *testing.T) {
	p := piece{number: 0x01020304, lane: laneLargePosts, wantsAck: true, message: 0x05060708, earlier: 9, index: 1, size: 512, total: 513}
	const golden = "\x0b\x01\x02\x03\x04\x82\x05\x06\x07\x08\x09\x00\x01\x02\x00\x00\x00\x02\x01"
	if got := appendPieceHeader(nil, p); string(got) != golden {
		t.Errorf("%q", got)
	}
	if got, data, ok := parsePiece([]byte(golden + "x")); !ok || got != p || string(data) != "x" {
		t.Errorf("%+v, %q, %v", got, data, ok)
	}
	for name, change := range map[string]func(*piece){
		"lane":    func(p *piece) { p.lane = laneCount },
		"order":   func(p *piece) { p.lane = laneUnordered },
		"earlier": func(p *piece) { p.earlier = maxOpen },
		"index":   func(p *piece) { p.index = 2 },
		"size":    func(p *piece) { p.size = 0 },
		"length":  func(p *piece) { p.total = 514 },
		"total":   func(p *piece) { p.total = -1 },
	} {
		bad := p
		change(&bad)
		if _, _, ok := parsePiece(append(appendPieceHeader(nil, bad), 'x')); ok {
			t.Errorf("a wrong %s passes", name)
		}
	}

	var a ack
	for _, number := range []uint32{2, 255, 265, 256} { // 2 leaves the span
		a.add(number)
	}
	want := "\x0c\x00\x00\x01\x09" + "\x01\x02" + strings.Repeat("\x00", 29) + "\x80"
	if got := appendAck(nil, a); string(got) != want {
		t.Errorf("%q", got)
	}
	if got, ok := parseAck([]byte(want)); !ok || got != a || a.has(9) || a.has(511) {
		t.Errorf("%+v, %v", got, ok)
	}
}

// No sequence of packets breaks a flow.
func FuzzFlow(f *testing.F) {
	f.Add(append(appendPieceHeader(nil, piece{size: 512, total: 1}), 1), append(appendPieceHeader(nil, piece{message: 9, earlier: 3, size: 512, total: 1}), 1))
	f.Add(appendAck(nil, ack{newest: 5}), appendAck(nil, ack{newest: 7, stored: [32]byte{0xff}}))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		n := simPath{}.seeded(1)
		n.out = newOutflow(0)
		n.add(t, laneRaft, make([]byte, 10_000))
		for _, packet := range [][]byte{first, second, first} {
			n.out.next(nil, start)
			if p, data, ok := parsePiece(packet); ok {
				n.in.add(p, data, anyRoom, start)
			}
			if a, delay, _, ok := parseDelayedAck(packet); ok {
				n.out.acknowledge(a, delay, start)
			}
			if a, ok := parseAck(packet); ok {
				n.out.acknowledge(a, 0, start)
			}
		}
		if n.out.inFlight < 0 || n.in.bytes < 0 || len(n.in.lanes[0].open) > maxOpen {
			t.Errorf("%d in flight, %d bytes stored", n.out.inFlight, n.in.bytes)
		}
	})
}

func TestDelayedAckAndShortPieceFormats(t *testing.T) {
	var a ack
	a.add(1)
	p := piece{number: 2, lane: laneUnordered, short: true, message: 3, size: 512, total: 1}
	alone := "\x0d\x00\x00\x00\x01\x03\xe8\x02\x01\x00"
	golden := alone + "\x0b\x00\x00\x00\x02\x43\x00\x00\x00\x03\x00\x00\x00\x02\x00\x00\x00\x00\x01"
	if got := appendPieceHeader(appendDelayedAck(nil, a, time.Millisecond), p); string(got) != golden {
		t.Errorf("%q", got)
	}
	got, delay, rest, ok := parseDelayedAck([]byte(golden + "x"))
	if !ok || got != a || delay != time.Millisecond {
		t.Errorf("%+v, %v, %v", got, delay, ok)
	}
	if got, _, ok := parsePiece(rest); !ok || got != p {
		t.Errorf("%+v, %v", got, ok)
	}
	for _, bad := range []string{alone[:len(alone)-1], alone[:7], alone[:7] + "\x00", alone + alone} {
		if _, _, _, ok := parseDelayedAck([]byte(bad)); ok {
			t.Errorf("%q passes", bad)
		}
	}
}

func TestDelayedAckKeepsEveryBit(t *testing.T) {
	for _, loss := range []float64{0, 0.01, 0.5} {
		random := rand.New(rand.NewPCG(1, 1))
		var a ack
		for i := range uint32(4 * ackSpan) {
			if random.Float64() >= loss {
				a.add(i - 2*ackSpan) // the numbers wrap around
			}
			if got, _, _, _ := parseDelayedAck(appendDelayedAck(nil, a, 0)); got != a {
				t.Fatalf("loss %v, packet %d: got %+v, want %+v", loss, i, got, a)
			}
		}
		if length := len(appendDelayedAck(nil, a, 0)); loss == 0 && length != delayedAckHeader+1 {
			t.Errorf("without loss an ack has %d bytes", length)
		}
	}
}
