package bulk

import "testing"

func TestBuffersAreReusedWithoutTheirHeaders(t *testing.T) {
	const rounds, length, header = 100, 100 << 10, 50
	ends := map[*byte]bool{}
	for range rounds {
		b := Get(length)
		ends[&b[:cap(b)][cap(b)-1]] = true
		Put(b[header:])
	}
	if len(ends) > rounds*3/4 { // the race detector drops a quarter of them
		t.Errorf("%d rounds took %d buffers", rounds, len(ends))
	}
}

func TestCapacityIsAtMostTwiceTheLength(t *testing.T) {
	lengths := []int{0, 1, minBytes - 1, minBytes, 3 * minBytes, maxBytes - slack, maxBytes, 2 * maxBytes}
	for _, before := range lengths {
		for _, length := range lengths {
			Put(make([]byte, before))
			if b := Get(length); len(b) != length || cap(b) > 2*length {
				t.Errorf("after a buffer of %d bytes, Get(%d) has length %d and capacity %d", before, length, len(b), cap(b))
			}
		}
	}
}
