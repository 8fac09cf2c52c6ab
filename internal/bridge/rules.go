package bridge

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/edgeraft/edgeraft/app/access"
)

// Rules say what the clients of the broker may do.
type Rules struct {
	Read    []string // prefixes of the keys that appear at the broker
	Write   []string // prefixes of the keys that clients may change
	Propose bool     // clients may send commands, and get all of them
}

// Any reports whether the rules allow anything.
func (r Rules) Any() bool { return len(r.Read)+len(r.Write) > 0 || r.Propose }

// Sum is equal on devices with equal rules, and 0 without any.
func (r Rules) Sum() uint32 {
	if !r.Any() {
		return 0
	}
	text := fmt.Sprintf("%q %q %t", slices.Sorted(slices.Values(r.Read)), slices.Sorted(slices.Values(r.Write)), r.Propose)
	return max(crc32.ChecksumIEEE([]byte(text)), 1)
}

func (r Rules) reads(key string) bool  { return access.Covers(r.Read, key) }
func (r Rules) writes(key string) bool { return access.Covers(r.Write, key) }
